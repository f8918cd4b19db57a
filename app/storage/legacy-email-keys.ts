/** Computes the legacy keys of accounts that were created before email addresses were normalized. */

import { domainToUnicode } from 'node:url';
import { normalizeEmail } from '../domain/accounts/email-address.ts';

/**
 * A legacy key is the lowercased address as typed, so its domain may be Unicode or Punycode, and its letters composed
 * or decomposed.
 * @returns the candidates, most likely first. Empty for the usual address that has only one spelling.
 */
export function legacyEmailKeys(email: string): readonly string[] {
  const normal = normalizeEmail(email);
  // Earlier releases lowercased the domain before converting it to ASCII, which yields a different domain if a word
  // ends with Σ.
  const lowered = normalizeEmail(email.toLowerCase());
  const ofOtherDomain = lowered === normal ? [] : [lowered, ...spellingsOf(email.toLowerCase())];
  return [...spellingsOf(email), ...ofOtherDomain].filter((key) => key !== normal);
}

function spellingsOf(email: string): readonly string[] {
  const normal = normalizeEmail(email);
  const at = normal.lastIndexOf('@') + 1;
  const written = normal.slice(0, at) + domainToUnicode(normal.slice(at));
  const keys = new Set([email.toLowerCase(), written, written.normalize('NFD')]);
  return [...keys].filter((key) => normalizeEmail(key) === normal);
}
