/** Base32 for secrets that users copy by hand. Shared with the client library. @see RFC 4648, 6 */
const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';
/** Encodes without padding. Trailing bits that do not fill a character are dropped. */
export function toBase32(bytes) {
    const bits = Array.from(bytes, (byte) => byte.toString(2).padStart(8, '0')).join('');
    return (bits.match(/.{5}/g) ?? []).map((group) => ALPHABET[Number.parseInt(group, 2)]).join('');
}
/** Converts full-width characters to ASCII, and removes spaces, dashes and invisible characters. */
export function normalizeCode(typed) {
    // A Japanese keyboard types U+30FC for a hyphen.
    return typed.normalize('NFKC').replace(/[\s\p{Dash}\p{Cf}\u30fc]/gu, '');
}
/** Whether a code for two-step authentication is from the app. Any other code is taken for a backup code. */
export function isTotpCode(typed) {
    return /^\d{6}$/.test(normalizeCode(typed));
}
/** Accepts any case, spaces and dashes, and the digits that look like O, I and B. */
export function normalizeBase32(typed) {
    return normalizeCode(typed).toUpperCase().replaceAll('0', 'O').replaceAll('1', 'I').replaceAll('8', 'B');
}
