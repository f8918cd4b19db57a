/** Runs privileged (chrome-scope) code in Firefox, to inspect and control its account and Sync state. */

import { X509Certificate } from 'node:crypto';
import type { Browser } from 'puppeteer-core';

/** The signed-in user as Firefox stores it. */
interface SignedInUser {
  readonly uid: string;
  readonly email: string;
  readonly verified: boolean;
  /** Keyed by OAuth scope. */
  readonly scopedKeys: Readonly<Record<string, { readonly kid: string; readonly k: string; readonly kty: string }>>;
  readonly deviceId: string | undefined;
}

/** Firefox's status codes, which are `success.login` and `success.sync` on success. */
interface SyncStatus {
  readonly login: string;
  readonly sync: string;
}

interface Bookmark {
  readonly title: string;
  readonly url: string;
}

/** The Firefox modules that tests use. */
interface FirefoxModules {
  'resource://gre/modules/FxAccounts.sys.mjs': {
    getFxAccountsSingleton(): {
      checkAccountStatus(): Promise<boolean>;
      getOAuthToken(options: { scope: readonly string[] }): Promise<string>;
      _internal: {
        getUserAccountData(): Promise<
          (Omit<SignedInUser, 'deviceId' | 'scopedKeys'> & Partial<SignedInUser> & { device?: { id: string } }) | null
        >;
      };
    };
  };
  'resource://services-sync/main.sys.mjs': {
    Weave: {
      Status: SyncStatus;
      Service: {
        storageURL: string;
        promiseInitialized: Promise<void>;
        locked: boolean;
        sync(how: { why: string }): Promise<void>;
      };
    };
  };
  'resource://gre/modules/PlacesUtils.sys.mjs': {
    PlacesUtils: {
      bookmarks: {
        unfiledGuid: string;
        insert(bookmark: Bookmark & { parentGuid: string }): Promise<object>;
        fetch(which: { url: string }): Promise<{ guid: string } | null>;
        update(change: { guid: string; title: string }): Promise<object>;
        getRecent(count: number): Promise<{ title: string; url: URL }[]>;
      };
    };
  };
}
declare const ChromeUtils: { importESModule<Name extends keyof FirefoxModules>(name: Name): FirefoxModules[Name] };
declare const Services: { prefs: { getStringPref(name: string, otherwise: string): string } };
declare const Cc: Record<
  string,
  { getService(type: unknown): { addCertFromBase64(der: string, trust: string): void } }
>;
declare const Ci: { nsIX509CertDB: unknown };
declare const gSync: { disconnect(how: { confirm: boolean }): Promise<boolean> };
declare const openPreferences: (pane: string) => Promise<void>;
declare const gBrowser: { selectedBrowser: { contentDocument: Document | null } };

export interface FirefoxInternals {
  /**
   * Runs a function in the browser's chrome window, with access to all Firefox modules. The function is serialized, so
   * it cannot use closures. Arguments and results are passed as JSON.
   */
  run<Parameters extends readonly unknown[], Result>(
    program: (...parameters: Parameters) => Result,
    ...parameters: Parameters
  ): Promise<Awaited<Result>>;
  /** Returns undefined if no user is signed in. */
  signedInUser(): Promise<SignedInUser | undefined>;
  /** Checks the session with the accounts service, as Firefox does after a rejected request. */
  checkSession(): Promise<boolean>;
  /** Returns whether Firefox gets an access token for these scopes. The token is not used. */
  getsAccessToken(scopes: readonly string[]): Promise<boolean>;
  /** Waits for any running sync, then syncs and returns the status. */
  sync(): Promise<SyncStatus>;
  /** Returns the storage URL of the last sync. */
  storageUrl(): Promise<string>;
  /** Signs out as the menu item does, keeping the synced data in the profile. */
  signOut(): Promise<void>;
  /** Returns a string preference, or an empty string if it is unset. */
  preference(name: string): Promise<string>;
  addBookmark(bookmark: Bookmark): Promise<void>;
  /** Changes the title of the bookmark with this URL. */
  renameBookmark(bookmark: Bookmark): Promise<void>;
  /** Returns the 100 most recent bookmarks. */
  bookmarks(): Promise<readonly Bookmark[]>;
  /** Trusts a CA for websites, as the import dialog does. */
  importCa(pem: string): Promise<void>;
  /** Opens the Sync settings and clicks the sign-in button. */
  pressSignIn(): Promise<void>;
}

export function internalsOf(browser: Browser): FirefoxInternals {
  const run = async <Parameters extends readonly unknown[], Result>(
    program: (...parameters: Parameters) => Result,
    ...parameters: Parameters
  ): Promise<Awaited<Result>> => {
    const response = await callInChromeScope(browser, { program: String(program), parameters });
    return (response === undefined ? undefined : JSON.parse(response)) as Awaited<Result>;
  };
  return {
    run,
    signedInUser: () => run(readUser),
    checkSession: () => run(checkSession),
    getsAccessToken: (scopes) => run(getsAccessToken, scopes),
    sync: () => run(syncNow),
    storageUrl: () =>
      run(() => ChromeUtils.importESModule('resource://services-sync/main.sys.mjs').Weave.Service.storageURL),
    signOut: async () => void (await run(() => gSync.disconnect({ confirm: false }))),
    preference: (name) => run((key: string) => Services.prefs.getStringPref(key, ''), name),
    addBookmark: (bookmark) => run(insertBookmark, bookmark),
    renameBookmark: (bookmark) => run(changeTitle, bookmark),
    bookmarks: () => run(readBookmarks),
    importCa: (pem) => run(importCa, new X509Certificate(pem).raw.toString('base64')),
    pressSignIn: () => run(pressSignIn),
  };
}

function importCa(derBase64: string): void {
  Cc['@mozilla.org/security/x509certdb;1']?.getService(Ci.nsIX509CertDB).addCertFromBase64(derBase64, 'C,,');
}

async function readUser(): Promise<SignedInUser | undefined> {
  const { getFxAccountsSingleton } = ChromeUtils.importESModule('resource://gre/modules/FxAccounts.sys.mjs');
  for (let tries = 1; ; tries += 1) {
    try {
      const user = await getFxAccountsSingleton()._internal.getUserAccountData();
      if (user === null) return undefined;
      const { uid, email, verified, scopedKeys = {}, device } = user;
      return { uid, email, verified, scopedKeys, deviceId: device?.id };
    } catch (error) {
      // Firefox throws while the signed-in user is changing.
      if (tries === 50) throw error;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}

function checkSession(): Promise<boolean> {
  return ChromeUtils.importESModule('resource://gre/modules/FxAccounts.sys.mjs')
    .getFxAccountsSingleton()
    .checkAccountStatus();
}

function getsAccessToken(scope: readonly string[]): Promise<boolean> {
  return ChromeUtils.importESModule('resource://gre/modules/FxAccounts.sys.mjs')
    .getFxAccountsSingleton()
    .getOAuthToken({ scope })
    .then(
      () => true,
      () => false,
    );
}

async function syncNow(): Promise<SyncStatus> {
  const { Weave } = ChromeUtils.importESModule('resource://services-sync/main.sys.mjs');
  await Weave.Service.promiseInitialized;
  for (let waits = 0; Weave.Service.locked; waits += 1) {
    if (waits > 600) throw new Error('timed out waiting for the running sync');
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  await Weave.Service.sync({ why: 'test' });
  const { login, sync } = Weave.Status;
  return { login, sync };
}

async function insertBookmark(bookmark: Bookmark): Promise<void> {
  const { bookmarks } = ChromeUtils.importESModule('resource://gre/modules/PlacesUtils.sys.mjs').PlacesUtils;
  await bookmarks.insert({ ...bookmark, parentGuid: bookmarks.unfiledGuid });
}

async function changeTitle({ url, title }: Bookmark): Promise<void> {
  const { bookmarks } = ChromeUtils.importESModule('resource://gre/modules/PlacesUtils.sys.mjs').PlacesUtils;
  await bookmarks.update({ guid: (await bookmarks.fetch({ url }))?.guid ?? '', title });
}

async function readBookmarks(): Promise<Bookmark[]> {
  const { bookmarks } = ChromeUtils.importESModule('resource://gre/modules/PlacesUtils.sys.mjs').PlacesUtils;
  return (await bookmarks.getRecent(100)).map(({ title, url }) => ({ title, url: url.href }));
}

async function pressSignIn(): Promise<void> {
  await openPreferences('paneSync');
  for (let waits = 0; waits < 600; waits += 1) {
    // The second button is shown when the user must reauthenticate.
    for (const id of ['noFxaSignIn', 'rejectReSignIn']) {
      const button = gBrowser.selectedBrowser.contentDocument?.getElementById(id);
      if (button?.checkVisibility() === true) return button.click();
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error('the settings page has no sign-in button');
}

/** The driver's undocumented BiDi connection, which is the only way to reach the chrome scope. */
interface Connected {
  readonly connection: {
    send(method: string, parameters: object): Promise<{ readonly result: unknown }>;
  };
}

/**
 * @returns the result as JSON.
 * @throws Error if the program throws.
 */
async function callInChromeScope(
  browser: Browser,
  { program, parameters }: { readonly program: string; readonly parameters: readonly unknown[] },
): Promise<string | undefined> {
  const { connection } = browser as unknown as Connected;
  const tree = await connection.send('browsingContext.getTree', { 'moz:scope': 'chrome', maxDepth: 0 });
  const [window] = (tree.result as { contexts: { context: string }[] }).contexts;
  const { result } = await connection.send('script.callFunction', {
    functionDeclaration: `async (parameters) => JSON.stringify(await (${program})(...JSON.parse(parameters)))`,
    arguments: [{ type: 'string', value: JSON.stringify(parameters) }],
    target: { context: window?.context },
    awaitPromise: true,
  });
  const { result: response, exceptionDetails } = result as {
    result?: { value?: string };
    exceptionDetails?: { text: string };
  };
  if (exceptionDetails !== undefined) throw new Error(`inside Firefox: ${exceptionDetails.text}`);
  return response?.value;
}
