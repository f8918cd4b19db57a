/** Base32 for secrets that users copy by hand. Shared with the client library. @see RFC 4648, 6 */
const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';
/** Encodes without padding. Trailing bits that do not fill a character are dropped. */
export function toBase32(bytes) {
    const bits = Array.from(bytes, (byte) => byte.toString(2).padStart(8, '0')).join('');
    return (bits.match(/.{5}/g) ?? []).map((group) => ALPHABET[Number.parseInt(group, 2)]).join('');
}
/** Accepts any case, spaces and dashes, and the digits that look like O, I and B. */
export function normalizeBase32(typed) {
    return typed.toUpperCase().replace(/[\s-]/g, '').replaceAll('0', 'O').replaceAll('1', 'I').replaceAll('8', 'B');
}
