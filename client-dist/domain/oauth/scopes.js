/** OAuth scope constants, parsing and matching. Uses no Node APIs, because the pages' script imports it. */
/** Grants access to the Firefox Sync token server and encryption key. */
export const SYNC_SCOPE = 'https://identity.mozilla.com/apps/oldsync';
/** The equivalent for Thunderbird, whose data is stored separately. */
export const THUNDERBIRD_SYNC_SCOPE = 'https://identity.thunderbird.net/apps/sync';
/** Clients with one of these scopes receive the Sync encryption key and count as devices of the account. */
export const SYNC_SCOPES = [SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE];
/** Grants a session token. Mobile browsers request it along with their OAuth tokens. */
export const SESSION_SCOPE = 'https://identity.mozilla.com/tokens/session';
/** Thunderbird's client id, which the pages use to distinguish it from Firefox. */
export const THUNDERBIRD_ID = '8269bacd7bbc7f80';
/** The client id of desktop Firefox, which the password history page uses too. */
export const DESKTOP_ID = '5882386c6d801776';
/** The client id of Firefox for Android, which the pages use because its user agent can be a computer's. */
export const ANDROID_ID = 'a2270f727f45f648';
export const IOS_ID = '1b1a3e44c54fbb58';
const SCOPE = /^[\x21\x23-\x5b\x5d-\x7e]{1,128}$/;
const SCOPES_MAX = 16;
/**
 * Parses a space-separated scope list, removing duplicates and preserving order.
 * @returns undefined if the list is empty or invalid.
 * @see RFC 6749, 3.3
 */
export function parseScopes(text) {
    const scopes = [...new Set(text.split(' ').filter((scope) => scope !== ''))];
    return scopes.length > 0 && scopes.length <= SCOPES_MAX && scopes.every((scope) => SCOPE.test(scope))
        ? scopes
        : undefined;
}
/**
 * Whether a scope is granted directly or implied by another. `profile` implies `profile:email` but no write scope, and
 * a write scope implies read access.
 */
export function isGranted(scope, granted) {
    const isImpliedBy = (parent) => !parent.includes('/') && `${scope}:`.startsWith(`${parent}:`) && !scope.endsWith(':write');
    return granted.some((grantedScope) => scope === grantedScope || isImpliedBy(grantedScope.replace(/:write$/, '')));
}
