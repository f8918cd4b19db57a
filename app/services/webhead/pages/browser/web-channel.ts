/**
 * Firefox's WebChannel: request and response messaging between a page and the browser, using window events. Other
 * browsers do not respond.
 */

const CHANNEL = 'account_updates';
const TO_BROWSER = 'WebChannelMessageToChrome';
const FROM_BROWSER = 'WebChannelMessageToContent';

/** The browser returned an error. */
export class BrowserRefused extends Error {
  override readonly name = 'BrowserRefused';
}

export type BrowserResponse = Readonly<Record<string, unknown>>;

interface BrowserMessage {
  readonly id?: string;
  readonly message?: {
    /** Firefox for iOS always sends a number. */
    readonly messageId?: string | number;
    readonly data?: BrowserResponse & { readonly error?: { readonly message?: string } };
    /** Set if the browser does not allow this page to use the channel. */
    readonly errno?: number;
  };
}

let lastMessageId = 0;

/**
 * Reloads the page unless the browser sends a message in time. The history entry records the reload, so it happens at
 * most once for each time that the browser opens the page.
 */
export function reloadOnceIfSilent(timeoutMs: number): void {
  if (history.state?.hasReloaded === true) return;
  const timer = setTimeout(() => {
    history.replaceState({ hasReloaded: true }, '');
    location.reload();
  }, timeoutMs);
  addEventListener(FROM_BROWSER, () => clearTimeout(timer), { once: true });
}

/** Sends a message without waiting for a response. */
export function sendToBrowser(command: string, data: object): void {
  send({ command, data });
}

/**
 * Sends a message and waits for the response.
 * @returns undefined on timeout, or if this page may not use the channel
 * @throws BrowserRefused
 */
export function callBrowser(
  command: string,
  { data = {}, timeoutMs }: { readonly data?: object; readonly timeoutMs: number },
): Promise<BrowserResponse | undefined> {
  lastMessageId += 1;
  const messageId = String(lastMessageId);
  return new Promise((resolve, reject) => {
    const cleanUp = () => {
      removeEventListener(FROM_BROWSER, onMessage);
      clearTimeout(timer);
    };
    const onMessage = (event: Event) => {
      const { id, message } = detailOf(event);
      const isNoChannel = message?.errno !== undefined;
      if (id !== CHANNEL || !(isNoChannel || String(message?.messageId) === messageId)) return;
      cleanUp();
      const { error, ...data } = message?.data ?? {};
      if (error !== undefined) reject(new BrowserRefused(`${command}: ${error.message}`));
      else resolve(isNoChannel ? undefined : data);
    };
    const timer = setTimeout(() => {
      cleanUp();
      resolve(undefined);
    }, timeoutMs);
    addEventListener(FROM_BROWSER, onMessage);
    send({ command, messageId, data });
  });
}

/** Firefox for iOS expects an object, and all other versions expect a JSON string. */
function send(message: object): void {
  const envelope = { id: CHANNEL, message };
  const detail = navigator.userAgent.includes('FxiOS') ? envelope : JSON.stringify(envelope);
  dispatchEvent(new CustomEvent(TO_BROWSER, { detail }));
}

function detailOf(event: Event): BrowserMessage {
  const { detail } = event as CustomEvent<BrowserMessage | string>;
  return typeof detail === 'string' ? JSON.parse(detail) : detail;
}
