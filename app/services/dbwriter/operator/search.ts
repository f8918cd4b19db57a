/** Finds accounts by part of their address. A key has its domain in Punycode, whereas operators see and type Unicode. */

import { domainToUnicode } from 'node:url';
import { normalizeEmail } from '../../../domain/accounts/email-address.ts';
import { foldCase } from '../../../platform/text/fold-case.ts';
import type { AccountStore } from '../../../storage/ports.ts';

const PUNYCODE_PREFIX = 'xn--';
/** The keys per read. Most candidates with an international domain do not match. */
const CANDIDATES_PER_READ = 500;

interface KeySearch {
  readonly after: string | undefined;
  readonly limit: number;
  readonly search: string;
}

/** Lists up to `limit` keys, in the store's order, that contain the text with their domain in either form. */
export async function searchAccountKeys(
  store: Pick<AccountStore, 'emailsAfter'>,
  { after, limit, search }: KeySearch,
): Promise<readonly string[]> {
  if (search === '') return store.emailsAfter(after, limit);
  // IDNA maps compatibility characters, such as full-width letters, in a domain.
  const spellings = [search, search.normalize('NFKC'), ...(search.includes('@') ? [normalizeEmail(search)] : [])];
  const texts = [...new Set(spellings.map(foldCase))];
  // The store can match neither part of a Punycode label nor both forms of sigma, so it only selects candidates.
  const containing = [PUNYCODE_PREFIX, ...texts.map((text) => text.replace(/σ.*/su, ''))];
  const matches = (key: string) => formsOf(key).some((form) => texts.some((text) => form.includes(text)));
  const found: string[] = [];
  for (let cursor = after; found.length < limit;) {
    const candidates = await store.emailsAfter(cursor, CANDIDATES_PER_READ, containing);
    found.push(...candidates.filter(matches));
    if (candidates.length < CANDIDATES_PER_READ) break;
    cursor = candidates.at(-1);
  }
  return found.slice(0, limit);
}

function formsOf(key: string): readonly string[] {
  const domainStart = key.lastIndexOf('@') + 1;
  return [key, key.slice(0, domainStart) + domainToUnicode(key.slice(domainStart))].map(foldCase);
}
