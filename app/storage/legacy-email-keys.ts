/** Computes the legacy keys of accounts that were created before email addresses were normalized. */

import { domainToUnicode } from 'node:url';
import { normalizeEmail } from '../domain/accounts/email-address.ts';

/**
 * A legacy key is the lowercased address as typed, so its domain may be Unicode or Punycode, and its letters composed
 * or decomposed.
 * @returns the candidates, most likely first. Empty for the usual address that has only one spelling.
 */
export function legacyEmailKeys(email: string): readonly string[] {
  const normalized = normalizeEmail(email);
  // Earlier releases lowercased the domain before converting it to ASCII, which yields a different domain if a word
  // ends with Σ.
  const normalizedAfterLowercasing = normalizeEmail(email.toLowerCase());
  const otherDomainKeys =
    normalizedAfterLowercasing === normalized
      ? []
      : [normalizedAfterLowercasing, ...equivalentSpellings(email.toLowerCase())];
  return [...equivalentSpellings(email), ...otherDomainKeys].filter((key) => key !== normalized);
}

function equivalentSpellings(email: string): readonly string[] {
  const normalized = normalizeEmail(email);
  const domainStart = normalized.lastIndexOf('@') + 1;
  const unicodeForm = normalized.slice(0, domainStart) + domainToUnicode(normalized.slice(domainStart));
  const keys = new Set([email.toLowerCase(), unicodeForm, unicodeForm.normalize('NFD')]);
  return [...keys].filter((key) => normalizeEmail(key) === normalized);
}
