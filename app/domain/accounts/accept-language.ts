/** Prepares an Accept-Language header for storage as the account's locale. */

const LOCALE_CHARACTERS_MAX = 255;

/** Truncates the header to at most 255 characters. Cuts at a comma so that no language tag is split. */
export function trimAcceptLanguage(header: string): string {
  if (header.length <= LOCALE_CHARACTERS_MAX) return header;
  const comma = header.lastIndexOf(',', LOCALE_CHARACTERS_MAX);
  return comma < 0 ? '' : header.slice(0, comma).trim();
}
