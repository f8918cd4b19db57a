/** The WebChannel commands that the pages send to Firefox or Thunderbird, listed in protocol order. */

import { ANDROID_ID, SYNC_SCOPE, THUNDERBIRD_ID, THUNDERBIRD_SYNC_SCOPE } from '../../../../domain/oauth/scopes.ts';
import { BrowserRefused, type BrowserResponse, callBrowser, reloadOnceIfSilent, sendToBrowser } from './web-channel.ts';

/**
 * How long to wait before concluding that this is not Firefox. Other browsers never respond, and Firefox responds
 * immediately unless the computer is busy.
 */
const DETECT_TIMEOUT_MS = 15_000;
/** The timeout for commands that may make Firefox prompt the user. */
const PROMPT_TIMEOUT_MS = 10 * 60_000;
/**
 * The timeout for other commands. It allows for the calls that Firefox makes to this service and to its push service.
 */
const COMMAND_TIMEOUT_MS = 60_000;
/** Short, because a reload discards what the user has typed. */
const ANDROID_RELOAD_AFTER_MS = 2000;

/** The account, as Firefox stores it. */
export interface BrowserUser {
  readonly email: string;
  readonly uid: string;
  readonly sessionToken: string;
}

export interface Firefox {
  /** The user signed in to Firefox. Has no session if Firefox needs them to sign in again. */
  readonly user: (Pick<BrowserUser, 'email'> & Partial<BrowserUser> & { readonly verified?: boolean }) | undefined;
  /** The Sync engines (data types) that this browser supports. */
  readonly engines: readonly string[];
  /**
   * Mobile Firefox responds to queries but does not acknowledge commands, and accepts a code only for a sign-in that it
   * started.
   */
  readonly isMobile: boolean;
  /** The OAuth scope for this application's Sync data. */
  readonly syncScope: string;
}

export function isAndroid(query: URLSearchParams): boolean {
  return query.get('client_id') === ANDROID_ID || navigator.userAgent.includes('Android');
}

/**
 * For a custom server, Firefox for Android sets up its channel while the first page is loading, which can be too late
 * for that page.
 */
export function reloadOnceOnAndroid(query: URLSearchParams): void {
  if (isAndroid(query)) reloadOnceIfSilent(ANDROID_RELOAD_AFTER_MS);
}

/** Detects Firefox. @returns undefined in other browsers, or if Firefox is configured for another accounts service */
export async function findFirefox(): Promise<Firefox | undefined> {
  const status = await callBrowser('fxaccounts:fxa_status', {
    data: { service: 'sync', isPairing: false },
    timeoutMs: DETECT_TIMEOUT_MS,
  });
  if (status === undefined) return undefined;
  const { signedInUser, clientId, capabilities } = status as {
    signedInUser?: Firefox['user'] | null;
    /** Sent only by desktop versions. */
    clientId?: string;
    capabilities?: { engines?: readonly string[] };
  };
  const isThunderbird = clientId === THUNDERBIRD_ID;
  return {
    user: signedInUser ?? undefined,
    // Thunderbird reports Firefox's engines rather than its own.
    engines: isThunderbird ? [] : (capabilities?.engines ?? []),
    isMobile: clientId === undefined,
    syncScope: isThunderbird ? THUNDERBIRD_SYNC_SCOPE : SYNC_SCOPE,
  };
}

/**
 * Whether the account may be linked to this browser. Firefox prompts the user if a different account was signed in
 * before.
 * @param account omit `uid` for an account that does not exist yet
 */
export async function mayLink(account: { readonly email: string; readonly uid?: string }): Promise<boolean> {
  const response = await callBrowser('fxaccounts:can_link_account', { data: account, timeoutMs: PROMPT_TIMEOUT_MS });
  return response?.['ok'] !== false;
}

/**
 * Starts a new OAuth flow, because Firefox discards the previous one when it opens another page of this service.
 * @returns the authorization parameters, or undefined on mobile and in versions that cannot start a flow
 */
export async function beginFlow({ isMobile, syncScope }: Firefox): Promise<BrowserResponse | undefined> {
  if (isMobile) return undefined;
  const scopes = [syncScope, 'profile'];
  return callBrowser('fxaccounts:oauth_flow_begin', { data: { scopes }, timeoutMs: COMMAND_TIMEOUT_MS }).catch(
    () => undefined,
  );
}

/** The Sync engines that were offered to the user, and those that the user declined. */
export interface EngineChoice {
  readonly offeredEngines: readonly string[];
  readonly declinedEngines: readonly string[];
}

/** Sends the account to Firefox, which marks it as verified once it has the keys. */
export async function sendAccount(
  firefox: Firefox,
  user: BrowserUser,
  choice: EngineChoice | undefined,
): Promise<void> {
  await sendCommand(firefox, 'fxaccounts:login', { ...user, verified: false, services: { sync: choice ?? {} } });
}

/**
 * Sends the authorization code, which Firefox exchanges for tokens and keys. Mobile Firefox reads the engine choice
 * only from this message's top-level fields. Mozilla is moving `services`, which turns Sync on, to this message too.
 */
export async function sendCode(
  firefox: Firefox,
  grant: { readonly code: string; readonly state: string },
  choice: EngineChoice | undefined,
): Promise<void> {
  const { offeredEngines: offeredSyncEngines, declinedEngines: declinedSyncEngines } = choice ?? {};
  await sendCommand(firefox, 'fxaccounts:oauth_login', {
    ...grant,
    action: 'signin',
    services: { sync: choice ?? {} },
    ...(choice === undefined ? {} : { offeredSyncEngines, declinedSyncEngines }),
  });
}

/** Sends a paired phone its authorization code. It gets its session from the code, and does not respond. */
export function sendGrantToPhone(grant: { readonly code: string; readonly state: string }): void {
  sendToBrowser('fxaccounts:oauth_login', { ...grant, action: 'pairing', services: { sync: {} } });
}

export async function sendPasswordChange(firefox: Firefox, user: BrowserUser): Promise<void> {
  const { email, uid, sessionToken } = user;
  await sendCommand(firefox, 'fxaccounts:change_password', { email, uid, sessionToken, verified: true });
}

/** @throws BrowserRefused if Firefox returns an error or an expected response times out */
async function sendCommand({ isMobile }: Firefox, command: string, data: object): Promise<void> {
  if (isMobile) return sendToBrowser(command, data);
  const response = await callBrowser(command, { data, timeoutMs: COMMAND_TIMEOUT_MS });
  if (response === undefined) throw new BrowserRefused(`${command}: no response`);
}

/** Notifies Firefox of a sign-out or account deletion. Firefox then closes the channel and may not respond. */
export function notifySignedOut({ uid }: BrowserUser, { isDeleted }: { readonly isDeleted: boolean }): void {
  sendToBrowser(isDeleted ? 'fxaccounts:delete' : 'fxaccounts:logout', { uid });
}

/** Makes Firefox fetch the profile, from which it takes the address that it shows. */
export function notifyProfileChanged({ uid }: BrowserUser): void {
  sendToBrowser('profile:change', { uid });
}
