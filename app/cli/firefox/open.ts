/** Implements `picl-idp firefox`: checks that the server supports Sync, then launches Firefox against it. */

import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { Agent, fetch } from 'undici';
import type { OperatorsFile } from '../../box/data-folder/operators-file.ts';
import { externalAccountsSchema, externalPreferences } from '../../box/external-accounts/firefox-preferences.ts';
import { MOZILLA_ACCOUNTS } from '../../box/options/accounts-service.ts';
import { accountPreferences, type Preferences } from '../../platform/firefox/firefox-preferences.ts';
import { NO_TOKEN_SERVER_PATH } from '../../platform/http/no-token-server.ts';
import { readLocalTarget } from '../dbwriter-target.ts';
import { defaultDataFolder } from '../options.ts';
import { findFirefox } from './installed.ts';
import { runFirefox } from './run.ts';

const REQUEST_TIMEOUT_MS = 5000;
/** The defaults of `npm start`. */
const DEFAULTS = { dataFolder: defaultDataFolder(), accountsUrl: 'http://127.0.0.1:9000' };
const DISCOVERY_PATH = '/.well-known/fxa-client-configuration';

export interface FirefoxOptions {
  readonly url?: string;
  readonly data?: string;
  readonly profile?: string;
}

export async function openFirefox({ url, data, profile }: FirefoxOptions): Promise<void> {
  const { accountsUrl: requestedUrl, certificateFile } = url === undefined ? await findBox(data) : { accountsUrl: url };
  const certificatePem = certificateFile && (await readFile(certificateFile, 'utf8'));
  const { description, preferences, urls } = await findSetup(requestedUrl, certificatePem);
  const program = findFirefox();
  if (program === undefined)
    throw new Error(`Firefox was not found: ${HOW_TO_INSTALL[process.platform] ?? DOWNLOAD_HINT}`);
  console.error(`Firefox uses ${description}; this command exits when Firefox does.`);
  await runFirefox({
    program,
    profileFolder: profile && resolve(profile),
    preferences,
    certificate: certificatePem ? { certificatePem, urls } : undefined,
    page: 'about:preferences#sync',
  });
}

interface FirefoxSetup {
  readonly description: string;
  readonly preferences: Preferences;
  /** The URLs that present the server's certificate. */
  readonly urls: readonly string[];
}

async function findSetup(url: string, caPem: string | undefined): Promise<FirefoxSetup> {
  try {
    const { accountsUrl, tokensUrl } = await findService(url, caPem);
    const description = `the accounts service at ${accountsUrl}`;
    return { description, preferences: accountPreferences(accountsUrl), urls: [accountsUrl, tokensUrl] };
  } catch (error) {
    // A server that runs with `--accounts` has no discovery document, and describes itself at its root.
    const root = await fetchJson(`${url}/`, caPem).catch(() => undefined);
    const external = externalAccountsSchema.safeParse(root?.document).data;
    if (external === undefined) throw error;
    const { accounts, tokensUrl } = external;
    const isMozilla = accounts === MOZILLA_ACCOUNTS;
    return {
      description: `${isMozilla ? 'Mozilla accounts' : `the accounts service at ${accounts}`}, and syncs through ${tokensUrl}`,
      preferences: externalPreferences(external),
      urls: [tokensUrl],
    };
  }
}

const DOWNLOAD_HINT = 'get it from https://www.firefox.com';
const HOW_TO_INSTALL: Readonly<Partial<Record<NodeJS.Platform, string>>> = {
  linux: 'install the package firefox-esr (Debian) or firefox',
};

/**
 * Finds the local box (the single-host deployment) through its data folder. Without `--data`, falls back to the default
 * URL.
 * @throws Error that explains the fix.
 */
async function findBox(
  dataFolder: string | undefined,
): Promise<Pick<OperatorsFile, 'accountsUrl' | 'certificateFile'>> {
  const folder = dataFolder ?? DEFAULTS.dataFolder;
  return readLocalTarget(folder, 'start one with npm start, or pass --url').catch(async (error: unknown) => {
    const { accountsUrl } = DEFAULTS;
    if (dataFolder === undefined && (await findSetup(accountsUrl, undefined).catch(() => undefined)))
      return { accountsUrl };
    throw error;
  });
}

/** Tries the URL and then its origin, so the URL of any page works. @throws Error as {@link discoverTokenServer} does */
async function findService(requestedUrl: string, caPem: string | undefined) {
  const { origin } = new URL(requestedUrl);
  try {
    return { accountsUrl: requestedUrl, tokensUrl: await discoverTokenServer(requestedUrl, caPem) };
  } catch (error) {
    const tokensUrl =
      requestedUrl === origin ? undefined : await discoverTokenServer(origin, caPem).catch(() => undefined);
    if (tokensUrl === undefined) throw error;
    return { accountsUrl: origin, tokensUrl };
  }
}

/**
 * Fetches the discovery document, as Firefox does.
 * @param caPem the private CA that signed the server's certificate, if any
 * @returns the URL of the token server.
 * @throws Error if Firefox would be unable to sign in or sync
 */
async function discoverTokenServer(accountsUrl: string, caPem: string | undefined): Promise<string> {
  const { status, document } = await fetchJson(accountsUrl + DISCOVERY_PATH, caPem).catch((cause: unknown) => {
    throw new Error(`no response from ${accountsUrl}: is the box running?`, { cause });
  });
  if (typeof document !== 'object' || document === null || !('auth_server_base_url' in document))
    throw new Error(`no accounts service found at ${accountsUrl}: ${DISCOVERY_PATH} responded with ${status}`);
  const tokensUrl = 'sync_tokenserver_base_url' in document ? document.sync_tokenserver_base_url : undefined;
  if (typeof tokensUrl !== 'string' || tokensUrl.endsWith(NO_TOKEN_SERVER_PATH))
    throw new Error(`${accountsUrl} has no token server, so Firefox cannot sync`);
  return tokensUrl;
}

async function fetchJson(url: string, caPem: string | undefined): Promise<{ status: number; document: unknown }> {
  const dispatcher = new Agent({ connect: { ca: caPem } });
  const response = await fetch(url, { dispatcher, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
  return { status: response.status, document: response.ok ? await response.json().catch(() => undefined) : undefined };
}
