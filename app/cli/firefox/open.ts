/** Implements `picl-idp firefox`: checks that the server supports Sync, then launches Firefox against it. */

import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Agent, fetch } from 'undici';
import { NO_TOKEN_SERVER_PATH } from '../../platform/no-token-server.ts';
import { readJsonSecret } from '../../platform/secrets.ts';
import { OPERATORS_FILE, type OperatorsFile, operatorsFileSchema } from '../operators-file.ts';
import { defaultDataFolder } from '../options.ts';
import { findFirefox } from './installed.ts';
import { accountPreferences, NO_WELCOME_PAGES } from './preferences.ts';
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
  const { accountsUrl, tokensUrl } = await findService(requestedUrl, certificatePem);
  const program = findFirefox();
  if (program === undefined)
    throw new Error(`Firefox was not found: ${HOW_TO_INSTALL[process.platform] ?? DOWNLOAD_HINT}`);
  console.error(`Firefox uses the accounts service at ${accountsUrl}; this command exits when Firefox does.`);
  await runFirefox({
    program,
    profileFolder: profile && resolve(profile),
    preferences: { ...NO_WELCOME_PAGES, ...accountPreferences(accountsUrl) },
    certificate: certificatePem ? { certificatePem, urls: [accountsUrl, tokensUrl] } : undefined,
    page: 'about:preferences#sync',
  });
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
  const folder = resolve(dataFolder ?? DEFAULTS.dataFolder);
  return readJsonSecret(`file:${join(folder, OPERATORS_FILE)}`, operatorsFileSchema).catch(async (cause: unknown) => {
    const { accountsUrl } = DEFAULTS;
    if (dataFolder === undefined && (await discoverTokenServer(accountsUrl, undefined).catch(() => '')))
      return { accountsUrl };
    throw new Error(`no box has run on ${folder}: start one with npm start, or pass --url`, { cause });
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
  const dispatcher = new Agent({ connect: { ca: caPem } });
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await fetch(accountsUrl + DISCOVERY_PATH, { dispatcher, signal }).catch((cause: unknown) => {
    throw new Error(`no response from ${accountsUrl}: is the box running?`, { cause });
  });
  const document: unknown = response.ok ? await response.json().catch(() => undefined) : undefined;
  if (typeof document !== 'object' || document === null || !('auth_server_base_url' in document))
    throw new Error(`no accounts service found at ${accountsUrl}: ${DISCOVERY_PATH} responded with ${response.status}`);
  const tokensUrl = 'sync_tokenserver_base_url' in document ? document.sync_tokenserver_base_url : undefined;
  if (typeof tokensUrl !== 'string' || tokensUrl.endsWith(NO_TOKEN_SERVER_PATH))
    throw new Error(`${accountsUrl} has no token server, so Firefox cannot sync`);
  return tokensUrl;
}
