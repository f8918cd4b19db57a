/**
 * The OAuth client registry: built-in clients plus those configured by the operator. All are public clients without a
 * secret.
 */

import * as z from 'zod';
import { tryParseJson } from '../../platform/text/json-depth.ts';
import {
  ANDROID_ID,
  DESKTOP_ID,
  IOS_ID,
  parseScopes,
  SESSION_SCOPE,
  SYNC_SCOPE,
  THUNDERBIRD_ID,
  THUNDERBIRD_SYNC_SCOPE,
} from './scopes.ts';

const CLIENTS_MAX = 64;
/** The redirect URI of browsers, which receive the code in a WebChannel message instead of a redirect. */
const WEB_CHANNEL = 'urn:ietf:wg:oauth:2.0:oob:oauth-redirect-webchannel';

/** The `scope` request parameter. If empty, the client's default scopes apply. */
export const requestedScope = z
  .string()
  .max(1024)
  .trim()
  .refine((text) => text === '' || parseScopes(text) !== undefined, { error: 'scopes with spaces between them' })
  .default('');

/** Scopes, separated by spaces. */
const scopeList = z
  .string()
  .max(1024)
  .refine((text) => parseScopes(text) !== undefined, { error: 'scopes with spaces between them' });

const CLIENT = z.strictObject({
  /** 16 hex characters, as clients send them. */
  id: z.string().regex(/^[0-9a-f]{16}$/, { error: '16 hex characters' }),
  name: z.string().min(1).max(64),
  redirectUri: z.string().max(512).refine(isRedirectUri, {
    error: 'an https URL without a fragment, an http URL on localhost, or a custom app scheme',
  }),
  scope: scopeList,
  /**
   * Marks a first-party client such as Firefox. It can exchange a session directly for access tokens, and unsupported
   * scopes are dropped when it signs in. Other clients are rejected if they request a disallowed scope.
   */
  isBrowser: z.boolean().optional(),
});

/** A client configured by the operator. */
type AddedClient = z.infer<typeof CLIENT>;

export interface OAuthClient extends AddedClient {
  readonly isBrowser: boolean;
}

const browser = (id: string, name: string, { sync = SYNC_SCOPE } = {}): OAuthClient => ({
  id,
  name,
  redirectUri: WEB_CHANNEL,
  scope: `profile profile:write ${sync} ${SESSION_SCOPE}`,
  isBrowser: true,
});

/** These client ids are hard-coded in Firefox. */
const FIREFOX_CLIENTS: readonly OAuthClient[] = [
  browser(DESKTOP_ID, 'Firefox'),
  browser(ANDROID_ID, 'Firefox for Android'),
  browser(IOS_ID, 'Firefox for iOS'),
];

/**
 * Built-in clients that the configuration may override, because an operator may have added the same client before it
 * became built in.
 */
const OTHER_CLIENTS: readonly OAuthClient[] = [
  // A discontinued password manager, whose id is still used by non-browser Sync clients.
  browser('e7ce535d93522896', 'Firefox Lockwise'),
  browser(THUNDERBIRD_ID, 'Thunderbird', { sync: THUNDERBIRD_SYNC_SCOPE }),
];

/** Parses the JSON setting that lists additional clients. */
export const addedClients = z
  .string()
  .max(65_536)
  .transform((text, context) => {
    const parsed = z.array(CLIENT).max(CLIENTS_MAX).safeParse(tryParseJson(text));
    if (parsed.success && hasUniqueIds(parsed.data)) return parsed.data;
    const { issues = [] } = parsed.error ?? {};
    const errors = issues.map(({ path, message }) => `${path.join('.') || 'the list'}: ${message}`);
    context.issues.push({
      code: 'custom',
      input: text,
      message: `a JSON list of clients, each with a unique id, a name, a redirectUri and a scope (${errors.join('; ') || 'duplicate id'})`,
    });
    return z.NEVER;
  });

export type OAuthClients = ReadonlyMap<string, OAuthClient>;

/** All clients, by id. */
export function allClients(added: readonly AddedClient[]): OAuthClients {
  const builtIn = new Map([...FIREFOX_CLIENTS, ...OTHER_CLIENTS].map((client) => [client.id, client]));
  const configured = added.map((client) => ({ ...client, isBrowser: client.isBrowser ?? builtIn.has(client.id) }));
  return new Map([...builtIn, ...configured.map((client) => [client.id, client] as const)]);
}

function hasUniqueIds(added: readonly AddedClient[]): boolean {
  const ids = [...FIREFOX_CLIENTS, ...added].map(({ id }) => id);
  return new Set(ids).size === ids.length;
}

/** @see RFC 8252, 7: native apps listen on loopback or use a custom URI scheme that contains a dot. */
function isRedirectUri(text: string): boolean {
  if (text === WEB_CHANNEL) return true;
  const url = URL.parse(text);
  if (url === null || url.hash !== '' || url.username !== '' || url.password !== '') return false;
  if (url.protocol === 'https:') return true;
  if (url.protocol === 'http:') return ['127.0.0.1', 'localhost', '[::1]'].includes(url.hostname);
  return url.protocol.includes('.');
}
