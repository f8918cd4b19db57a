/** Functions that run inside Firefox, to pause its sync before a request and to read its Sync settings. */

interface Engine {
  readonly name: string;
}
interface Weave {
  readonly Service: {
    readonly clusterURL: string | null;
    readonly locked: boolean;
    readonly engineManager: { getEnabled(): readonly Engine[] };
    readonly identity: { readonly _token: { expiration: number } };
    sync(options: { why: string; engines: readonly string[] }): Promise<void>;
  };
}
interface Channel {
  readonly requestMethod: string;
  readonly URI: { readonly filePath: string };
  QueryInterface(type: unknown): Channel;
  suspend(): void;
  resume(): void;
}
declare const ChromeUtils: { importESModule(name: string): { readonly Weave: Weave } };
declare const Ci: Readonly<Record<string, unknown>>;
declare const Services: {
  readonly obs: Record<'addObserver' | 'removeObserver', (observer: (subject: Channel) => void, topic: string) => void>;
  readonly prefs: { setBoolPref(name: string, value: boolean): void };
};
declare const window: { pausedRequest?: Channel | undefined };

/** Delays the next request of this kind, such as `PUT crypto/keys`, as a slow network would. */
export function pauseBefore(request: string): void {
  const observer = (subject: Channel) => {
    const channel = subject.QueryInterface(Ci['nsIHttpChannel']);
    if (`${channel.requestMethod} ${channel.URI.filePath.split('/storage/')[1]}` !== request) return;
    Services.obs.removeObserver(observer, 'http-on-modify-request');
    channel.suspend();
    window.pausedRequest = channel;
  };
  Services.obs.addObserver(observer, 'http-on-modify-request');
}

export function isPaused(): boolean {
  return window.pausedRequest !== undefined;
}

export function resume(): void {
  window.pausedRequest?.resume();
  window.pausedRequest = undefined;
}

/** Saves waiting for an hour. */
export function expireToken(): void {
  ChromeUtils.importESModule('resource://services-sync/main.sys.mjs').Weave.Service.identity._token.expiration = 0;
}

/** Firefox forgets the URL after a 401. */
export function knowsStorageUrl(): boolean {
  return Boolean(ChromeUtils.importESModule('resource://services-sync/main.sys.mjs').Weave.Service.clusterURL);
}

export function isIdle(): boolean {
  return !ChromeUtils.importESModule('resource://services-sync/main.sys.mjs').Weave.Service.locked;
}

/** Makes the call of Firefox View. */
export function syncTabs(): Promise<void> {
  const { Service } = ChromeUtils.importESModule('resource://services-sync/main.sys.mjs').Weave;
  return Service.sync({ why: 'test', engines: ['tabs'] });
}

export function enabledEngines(): string[] {
  const { Service } = ChromeUtils.importESModule('resource://services-sync/main.sys.mjs').Weave;
  return Service.engineManager.getEnabled().map(({ name }) => name);
}

/** Clears checkboxes in the Sync settings. */
export function turnOff(engines: readonly string[]): void {
  for (const engine of engines) Services.prefs.setBoolPref(`services.sync.engine.${engine}`, false);
}
