/** Decides which email addresses may sign up. */

import * as z from 'zod';
import { isNewEmailAddress, normalizeEmail } from './email-address.ts';

const ENTRIES_MAX = 256;
const DESCRIPTION = `1 to ${ENTRIES_MAX} comma-separated email addresses or domains, such as ana@example.org,example.com`;
/** Wildcards and regular expressions are valid local parts, but would match no user. */
const PATTERN = /[*?^|{}$]|(%|\.\+)@/;

/** Parses a list of addresses and domains into normalized addresses and `@DOMAIN` entries. */
export const allowlist = z
  .string({ error: DESCRIPTION })
  .transform((text) => text.split(/[\s,]+/).filter((entry) => entry !== ''))
  .check(({ value, issues }) => {
    const invalid = value.find((entry) => !isValidEntry(entry));
    if (invalid === undefined && value.length > 0 && value.length <= ENTRIES_MAX) return;
    const detail = invalid === undefined ? '' : `; ${JSON.stringify(invalid)} is neither`;
    issues.push({ code: 'custom', input: value, message: DESCRIPTION + detail });
  })
  .transform((entries): readonly string[] => entries.map((entry) => normalizeEmail(withAtSign(entry))));

function isValidEntry(entry: string): boolean {
  const address = withAtSign(entry).replace(/^@/, 'user@');
  return isNewEmailAddress(address) && !PATTERN.test(address);
}

/** A domain may be written as `example.org`, `@example.org` or `*@example.org`. */
function withAtSign(entry: string): string {
  return entry.includes('@') ? entry.replace(/^\*@/, '@') : `@${entry}`;
}

/**
 * A domain does not include its subdomains, and an address does not include its `+tag` variants.
 * @param allowed the output of {@link allowlist}, or undefined if sign-up is open
 */
export function maySignUp(email: string, allowed: readonly string[] | undefined): boolean {
  if (allowed === undefined) return true;
  const address = normalizeEmail(email);
  // Some mail servers relay `user%other.example@domain` and `other.example!user@domain` to the other domain.
  const isRouted = /[%!]/.test(address);
  return allowed.includes(address) || (!isRouted && allowed.includes(address.slice(address.indexOf('@'))));
}
