/** OAuth scope constants, parsing and matching. Uses no Node APIs, because the pages' script imports it. */
/** Grants access to the Firefox Sync token server and encryption key. */
export declare const SYNC_SCOPE = "https://identity.mozilla.com/apps/oldsync";
/** The equivalent for Thunderbird, whose data is stored separately. */
export declare const THUNDERBIRD_SYNC_SCOPE = "https://identity.thunderbird.net/apps/sync";
/** Clients with one of these scopes receive the Sync encryption key and count as devices of the account. */
export declare const SYNC_SCOPES: readonly string[];
/** Grants a session token. Mobile browsers request it along with their OAuth tokens. */
export declare const SESSION_SCOPE = "https://identity.mozilla.com/tokens/session";
/** Thunderbird's client id, which the pages use to distinguish it from Firefox. */
export declare const THUNDERBIRD_ID = "8269bacd7bbc7f80";
/** The client id of desktop Firefox, which the password history page uses too. */
export declare const DESKTOP_ID = "5882386c6d801776";
/** The client id of Firefox for Android, which the pages use because its user agent can be a computer's. */
export declare const ANDROID_ID = "a2270f727f45f648";
export declare const IOS_ID = "1b1a3e44c54fbb58";
/**
 * Parses a space-separated scope list, removing duplicates and preserving order.
 * @returns undefined if the list is empty or invalid.
 * @see RFC 6749, 3.3
 */
export declare function parseScopes(text: string): readonly string[] | undefined;
/**
 * Whether a scope is granted directly or implied by another. `profile` implies `profile:email` but no write scope, and
 * a write scope implies read access.
 */
export declare function isGranted(scope: string, granted: readonly string[]): boolean;
