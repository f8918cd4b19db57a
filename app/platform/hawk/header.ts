/** Parses and formats the Hawk Authorization header. */

export interface HawkHeader {
  readonly id: string;
  /** Seconds since the epoch. Kept as a string, because the MAC covers the exact text. */
  readonly ts: string;
  readonly nonce: string;
  readonly mac: string;
  readonly hash?: string | undefined;
  readonly ext?: string | undefined;
  readonly app?: string | undefined;
  readonly dlg?: string | undefined;
}

const HEADER_CHARACTERS_MAX = 4096;
const ATTRIBUTE_NAMES = ['id', 'ts', 'nonce', 'mac', 'hash', 'ext', 'app', 'dlg'];
const SCHEME = /^Hawk(?:\s+|$)/i;
/** Matches one `name="value"` attribute and its separator. */
const ATTRIBUTE = /(\w+)="([ \w!#$%&'()*+,\-./:;<=>?@[\]^`{|}~]+)"\s*(?:,\s*|$)/y;
const SECONDS = /^\d{1,15}$/;

/** Whether an Authorization header has the scheme Hawk. */
export function isHawkHeader(value: string): boolean {
  return SCHEME.test(value);
}

/**
 * Parses a Hawk header.
 * @returns undefined if it is too long, or has invalid characters or unknown, duplicate or missing attributes.
 */
export function parseHawkHeader(value: string): HawkHeader | undefined {
  const scheme = SCHEME.exec(value)?.[0];
  if (scheme === undefined || value.length > HEADER_CHARACTERS_MAX) return undefined;
  // The values, in the order of `ATTRIBUTE_NAMES`. Filling an object with computed keys would take longer than the
  // parsing itself.
  const values = new Array<string | undefined>(ATTRIBUTE_NAMES.length);
  // Hot path: a sticky regular expression is faster than `matchAll`.
  ATTRIBUTE.lastIndex = scheme.length;
  while (ATTRIBUTE.lastIndex < value.length) {
    const match = ATTRIBUTE.exec(value);
    const index = ATTRIBUTE_NAMES.indexOf(match?.[1] ?? '');
    if (index === -1 || values[index] !== undefined) return undefined;
    values[index] = match?.[2];
  }
  const [id, ts, nonce, mac, hash, ext, app, dlg] = values;
  if (id === undefined || ts === undefined || nonce === undefined || mac === undefined || !SECONDS.test(ts))
    return undefined;
  return { id, ts, nonce, mac, hash, ext, app, dlg };
}

/** Formats a Hawk header. Values may contain only the characters that {@link parseHawkHeader} accepts. */
export function writeHawkHeader({
  id,
  ts,
  nonce,
  hash,
  mac,
}: {
  id: string;
  ts: number;
  nonce: string;
  hash?: string | undefined;
  mac: string;
}): string {
  return `Hawk id="${id}", ts="${ts}", nonce="${nonce}", ${hash === undefined ? '' : `hash="${hash}", `}mac="${mac}"`;
}
