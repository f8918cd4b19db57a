/** The string encoding of ids, tokens, keys and encrypted values in requests and in the store. */

/** Lowercase hexadecimal, two characters per byte. */
export type Hex = string;
