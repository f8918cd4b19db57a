/** Helpers that run inside Firefox to manage history, passwords, tabs and add-ons, and to record storage requests. */

import type { TestFirefox } from '../../../../../tools/rigs/firefox.ts';

/** A saved login. The tests use one per origin. */
interface Login {
  readonly origin: string;
  readonly username: string;
  readonly password: string;
}

interface Addon {
  readonly userDisabled: boolean;
  disable(): Promise<void>;
}

interface File {
  readonly path: string;
  append(name: string): void;
}

/** Types of the internal Firefox modules that these helpers use. */
interface FirefoxModules {
  'resource://gre/modules/PlacesUtils.sys.mjs': {
    PlacesUtils: {
      history: {
        insert(page: { url: string; title: string; visits: readonly { date: Date }[] }): Promise<object>;
        remove(url: string): Promise<boolean>;
        fetch(url: string): Promise<{ readonly title: string } | null>;
      };
    };
  };
  'resource://services-sync/SyncedTabs.sys.mjs': {
    SyncedTabs: { getTabClients(): Promise<readonly { readonly tabs: readonly { readonly url: string }[] }[]> };
  };
  'resource://services-sync/service.sys.mjs': {
    Service: { sync(options?: { readonly why?: string }): Promise<void> };
  };
  'resource://gre/modules/addons/XPIExports.sys.mjs': { XPIExports: { XPIDatabase: { SIGNED_TYPES: Set<string> } } };
  'resource://gre/modules/AddonManager.sys.mjs': {
    AddonManager: {
      getAddonByID(id: string): Promise<Addon | null>;
      getInstallForFile(file: File): Promise<{ install(): Promise<object> }>;
    };
  };
}
interface StoredLogin extends Login {
  readonly guid: string;
}
declare const ChromeUtils: { importESModule<Name extends keyof FirefoxModules>(name: Name): FirefoxModules[Name] };
declare const Ci: Readonly<Record<string, { readonly COMPRESSION_NONE: number }>>;
declare const Cc: Readonly<Record<string, { createInstance(type: object | undefined): unknown }>>;
declare const IOUtils: { writeUTF8(path: string, text: string): Promise<number> };
declare const Services: {
  readonly dirsvc: { get(name: string, type: object | undefined): File };
  readonly logins: {
    addLoginAsync(login: unknown): Promise<object>;
    modifyLoginAsync(login: StoredLogin, changes: unknown): Promise<void>;
    removeLoginAsync(login: StoredLogin): Promise<void>;
    searchLoginsAsync(like: { readonly origin: string }): Promise<readonly StoredLogin[]>;
  };
  readonly obs: { addObserver(observer: (subject: Channel) => void, topic: string): void };
};
interface Channel {
  QueryInterface(type: object | undefined): {
    readonly requestMethod: string;
    readonly URI: { readonly pathQueryRef: string };
  };
}

export type FirefoxData = ReturnType<typeof dataOf>;

export function dataOf({ run }: Pick<TestFirefox, 'run'>) {
  return {
    visit: (url: string, title: string) => run(visit, url, title),
    forget: (url: string) => run(forget, url),
    /** Returns a page's title from the history, or undefined if it is absent. */
    visited: (url: string) => run(titleOf, url),
    saveLogin: (login: Login) => run(saveLogin, login),
    changePassword: (origin: string, password: string) => run(changePassword, origin, password),
    deleteLogin: (origin: string) => run(deleteLogin, origin),
    passwords: (origin: string) => run(passwordsOf, origin),
    /** Returns the URLs of the tabs on the user's other devices. */
    tabsElsewhere: () => run(tabsElsewhere),
    installAddon: (id: string) => run(installAddon, id),
    disableAddon: (id: string) => run(disableAddon, id),
    isAddonDisabled: (id: string) => run(isAddonDisabled, id),
    /** Stops Firefox from syncing by itself, so that a test decides the order of the devices. */
    syncOnlyOnRequest: () => run(syncOnlyOnRequest),
    /** Starts recording requests to the storage service. */
    watchRequests: () => run(watchRequests),
    /** Returns the method and relative path of each upload or deletion since the previous call. */
    changesAsked: () => run(changesAsked),
  };
}

async function visit(url: string, title: string): Promise<void> {
  const { history } = ChromeUtils.importESModule('resource://gre/modules/PlacesUtils.sys.mjs').PlacesUtils;
  await history.insert({ url, title, visits: [{ date: new Date() }] });
}

async function forget(url: string): Promise<void> {
  await ChromeUtils.importESModule('resource://gre/modules/PlacesUtils.sys.mjs').PlacesUtils.history.remove(url);
}

async function titleOf(url: string): Promise<string | undefined> {
  const { history } = ChromeUtils.importESModule('resource://gre/modules/PlacesUtils.sys.mjs').PlacesUtils;
  return (await history.fetch(url))?.title;
}

async function saveLogin({ origin, username, password }: Login): Promise<void> {
  const login = Cc['@mozilla.org/login-manager/loginInfo;1']?.createInstance(Ci['nsILoginInfo']) as {
    init(...parameters: readonly (string | null)[]): void;
  };
  login.init(origin, origin, null, username, password, '', '');
  await Services.logins.addLoginAsync(login);
}

async function changePassword(origin: string, password: string): Promise<void> {
  const changes = Cc['@mozilla.org/hash-property-bag;1']?.createInstance(Ci['nsIWritablePropertyBag']) as {
    setProperty(name: string, value: string): void;
  };
  changes.setProperty('password', password);
  for (const login of await Services.logins.searchLoginsAsync({ origin }))
    await Services.logins.modifyLoginAsync(login, changes);
}

async function deleteLogin(origin: string): Promise<void> {
  for (const login of await Services.logins.searchLoginsAsync({ origin }))
    await Services.logins.removeLoginAsync(login);
}

async function passwordsOf(origin: string): Promise<string[]> {
  return (await Services.logins.searchLoginsAsync({ origin })).map(({ password }) => password);
}

async function tabsElsewhere(): Promise<string[]> {
  const { SyncedTabs } = ChromeUtils.importESModule('resource://services-sync/SyncedTabs.sys.mjs');
  return (await SyncedTabs.getTabClients()).flatMap(({ tabs }) => tabs.map(({ url }) => url));
}

async function installAddon(id: string): Promise<void> {
  // The test add-on is unsigned, and only ESR has a preference that allows that.
  const { XPIExports } = ChromeUtils.importESModule('resource://gre/modules/addons/XPIExports.sys.mjs');
  XPIExports.XPIDatabase.SIGNED_TYPES.delete('extension');
  const fileOf = (name: string) => {
    const file = Services.dirsvc.get('ProfD', Ci['nsIFile']);
    file.append(name);
    return file;
  };
  const manifest = fileOf('manifest.json');
  const packed = fileOf('addon.xpi');
  const described = { manifest_version: 2, name: id, version: '1', browser_specific_settings: { gecko: { id } } };
  await IOUtils.writeUTF8(manifest.path, JSON.stringify(described));
  const zip = Cc['@mozilla.org/zipwriter;1']?.createInstance(Ci['nsIZipWriter']) as {
    open(file: File, flags: number): void;
    addEntryFile(name: string, compression: number, file: File, isQueued: boolean): void;
    close(): void;
  };
  // PR_RDWR | PR_CREATE_FILE | PR_TRUNCATE
  zip.open(packed, 0x04 | 0x08 | 0x20);
  zip.addEntryFile('manifest.json', Ci['nsIZipWriter']?.COMPRESSION_NONE ?? 0, manifest, false);
  zip.close();
  const { AddonManager } = ChromeUtils.importESModule('resource://gre/modules/AddonManager.sys.mjs');
  await (await AddonManager.getInstallForFile(packed)).install();
}

async function disableAddon(id: string): Promise<void> {
  const { AddonManager } = ChromeUtils.importESModule('resource://gre/modules/AddonManager.sys.mjs');
  await (await AddonManager.getAddonByID(id))?.disable();
}

async function isAddonDisabled(id: string): Promise<boolean | undefined> {
  const { AddonManager } = ChromeUtils.importESModule('resource://gre/modules/AddonManager.sys.mjs');
  return (await AddonManager.getAddonByID(id))?.userDisabled;
}

function syncOnlyOnRequest(): void {
  const { Service } = ChromeUtils.importESModule('resource://services-sync/service.sys.mjs');
  const sync = Service.sync.bind(Service);
  // `TestFirefox.sync` gives this reason.
  Service.sync = async (options) => (options?.why === 'test' ? sync(options) : undefined);
}

function watchRequests(): void {
  const requests: string[] = [];
  Object.assign(globalThis, { askedOfStorage: requests });
  Services.obs.addObserver((subject) => {
    const { requestMethod, URI } = subject.QueryInterface(Ci['nsIHttpChannel']);
    const [, path] = /^\/1\.5\/\d+(\/storage[^?]*)/.exec(URI.pathQueryRef) ?? [];
    if (path !== undefined && requestMethod !== 'GET') requests.push(`${requestMethod} ${path}`);
  }, 'http-on-modify-request');
}

function changesAsked(): string[] {
  return (globalThis as unknown as { askedOfStorage: string[] }).askedOfStorage.splice(0);
}
