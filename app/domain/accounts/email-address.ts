/** Email address validation and normalization. Uses no Node APIs, because it also runs in browsers. */

const EMAIL_CHARACTERS_MAX = 255;
/** Control and format characters, surrogates, private use, unassigned characters, and spaces of every kind. */
const INVISIBLE = /[\p{C}\p{Z}]/u;
const NON_ASCII = /[\u{80}-\u{10ffff}]/gu;
const LOCAL_PART = /^[a-zA-Z0-9.!#$%&'*+\-/=?^_`{|}~]+$/;
/** At least two non-empty labels of letters, digits and hyphens. A label cannot start or end with a hyphen. */
const DOMAIN = /^[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?(?:\.[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?)+$/;

/** Matches addresses that have more than one encoding: those with non-ASCII characters or a Punycode domain. */
const INTERNATIONALIZED = /[\u{80}-\u{10ffff}]|xn--/iu;
const IPV4 = /^[\d.]+$/;

/**
 * Returns the canonical form of an email address, which is the unique key of a new account: lowercase, NFC, with the
 * domain in Punycode. Some browsers convert the domain to Punycode on input and others do not, but every platform can
 * do the conversion. The local part uses NFC rather than NFKC, because lookalikes such as `x²` and `x2` are different
 * mailboxes.
 */
export function normalizeEmail(email: string): string {
  const lower = email.toLowerCase();
  if (!INTERNATIONALIZED.test(lower)) return lower;
  const domainStart = email.lastIndexOf('@') + 1;
  const localPart = email.slice(0, domainStart).toLowerCase().normalize('NFC');
  // Convert the domain as typed, because email is sent to that domain. Lowercasing first could produce a different
  // domain: `toLowerCase` turns a final Σ into ς, whereas IDNA turns it into σ.
  const domain = email.slice(domainStart).normalize('NFC');
  const ascii = asciiDomain(domain);
  if (ascii === undefined) return lower.normalize('NFC');
  if (localPart.length + ascii.length <= EMAIL_CHARACTERS_MAX) return localPart + ascii;
  // No real domain is this long. Keep the Unicode form so that the address still fits its database columns.
  return localPart + domain.replaceAll('Σ', 'σ').toLowerCase().normalize('NFC');
}

/** @returns the Punycode form, or undefined if the input is not a valid internationalized domain name. @see UTS 46 */
function asciiDomain(domain: string): string | undefined {
  if (!DOMAIN.test(domain.replace(NON_ASCII, 'x'))) return undefined;
  try {
    const { hostname } = new URL(`http://${domain}`);
    // Non-Latin digits can normalize to an IPv4 address.
    return IPV4.test(hostname) ? undefined : hostname;
  } catch {
    return undefined;
  }
}

/**
 * Validates an account's email address: at most 255 characters, with a local part and a dotted domain. Non-ASCII
 * characters count as letters in both. Control characters, spaces, lone surrogates and unassigned code points are
 * rejected.
 * The address is stored as typed, but its NFC form is validated because mail servers receive that form. For example,
 * NFC turns the Greek question mark into a semicolon, which would split the address in two.
 */
export function isEmailAddress(email: string): boolean {
  if (email.length > EMAIL_CHARACTERS_MAX || INVISIBLE.test(email)) return false;
  const ascii = email.normalize('NFC').replace(NON_ASCII, 'x');
  const atSignIndex = ascii.indexOf('@');
  return atSignIndex >= 1 && LOCAL_PART.test(ascii.slice(0, atSignIndex)) && DOMAIN.test(ascii.slice(atSignIndex + 1));
}

/** Punctuation that is part of words in Catalan, Hebrew, Tibetan and Japanese. @see RFC 5892 */
const PUNCTUATION_IN_WORD = /(?<=[\p{L}\p{M}])[\u00b7\u05f3\u05f4\u0f0b\u30fb](?=[\p{L}@.])/gu;
/** Non-ASCII punctuation and operators, lookalikes of quotes, blank fillers, and replacement characters. */
const PUNCTUATION =
  /(?!\p{ASCII})[\p{P}\p{Sm}\p{Sk}\u02b9\u02ba\u02bc\u02ee\u275b-\u2760\u2800\u3164\uffa0\ufffc\ufffd]/u;
/** A local part may start with these, but they come from quoting, Markdown or a template. */
const OPENING_MARK = /^['`*{|.]/;

/**
 * Validates the address of a new account or a policy. Also rejects the quotes and punctuation that come along when an
 * address is pasted. Existing accounts may have those, so lookups use {@link isEmailAddress}.
 */
export function isNewEmailAddress(email: string): boolean {
  return (
    isEmailAddress(email) && !OPENING_MARK.test(email) && !PUNCTUATION.test(email.replace(PUNCTUATION_IN_WORD, ''))
  );
}
