/** Base32 for secrets that users copy by hand. Shared with the client library. @see RFC 4648, 6 */
/** Encodes without padding. Trailing bits that do not fill a character are dropped. */
export declare function toBase32(bytes: Uint8Array): string;
/** Converts full-width characters to ASCII, and removes spaces, dashes and invisible characters. */
export declare function normalizeCode(typed: string): string;
/** Whether a code for two-step authentication is from the app. Any other code is taken for a backup code. */
export declare function isTotpCode(typed: string): boolean;
/** Accepts any case, spaces and dashes, and the digits that look like O, I and B. */
export declare function normalizeBase32(typed: string): string;
