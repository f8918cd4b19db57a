/** Base32 for secrets that users copy by hand. Shared with the client library. @see RFC 4648, 6 */
/** Encodes without padding. Trailing bits that do not fill a character are dropped. */
export declare function toBase32(bytes: Uint8Array): string;
/** Accepts any case, spaces and dashes, and the digits that look like O, I and B. */
export declare function normalizeBase32(typed: string): string;
