/** Tests email address normalization, validation and account lookup. */

import { domainToASCII } from 'node:url';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { isEmailAddress, isNewEmailAddress, normalizeEmail } from '../../../../app/domain/accounts/email-address.ts';
import { findAccountByAddress } from '../../../../app/storage/account-lookup.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { legacyEmailKeys } from '../../../../app/storage/legacy-email-keys.ts';
import type { AccountRecord } from '../../../../app/storage/records.ts';
import { accountOf, REQUESTER } from '../../storage/records.ts';

const COMPOSED = 'b\u00fccher';
const DECOMPOSED = 'bu\u0308cher';

test.each([
  ['Me@Example.ORG', 'me@example.org'],
  [`Me@${COMPOSED}.example`, 'me@xn--bcher-kva.example'],
  [`me@${DECOMPOSED}.example`, 'me@xn--bcher-kva.example'],
  ['me@XN--BCHER-KVA.example', 'me@xn--bcher-kva.example'],
  [`${DECOMPOSED}@example.org`, `${COMPOSED}@example.org`],
  ['me@stra\u00dfe.example', 'me@xn--strae-oqa.example'],
  // These are not valid internationalized domain names.
  ['me@\uff11\uff12\uff17.\uff11', 'me@\uff11\uff12\uff17.\uff11'],
  ['me@b\u00fccher.1', 'me@b\u00fccher.1'],
])('%s normalizes to %s', (email, normal) => expect(normalizeEmail(email)).toBe(normal));

test.each([
  ['x\u00b2@example.org', 'x2@example.org'],
  ['\ufb01@example.org', 'fi@example.org'],
  ['me@stra\u00dfe.example', 'me@strasse.example'],
  ['m\u0435@example.org', 'me@example.org'],
])('%s and %s are different addresses', (one, other) => expect(normalizeEmail(one)).not.toBe(normalizeEmail(other)));

test('normalization is idempotent and stays within 255 characters', async () => {
  const part = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 20 });
  const typed = fc.tuple(part, part).map(([name, domain]) => `${name}@${domain}.example`);
  await fc.assert(
    fc.property(typed.filter(isEmailAddress), (email) => {
      const normal = normalizeEmail(email);
      expect(normalizeEmail(normal)).toBe(normal);
      expect(normal.length).toBeLessThanOrEqual(255);
    }),
  );
});

test('only internationalized addresses have legacy lookup keys', () => {
  expect(legacyEmailKeys('Me@Example.org')).toEqual([]);
  const written = [`me@${COMPOSED}.example`, `me@${DECOMPOSED}.example`];
  expect(legacyEmailKeys('Me@xn--bcher-kva.example')).toEqual(written);
  expect(legacyEmailKeys(`Me@${DECOMPOSED}.example`)).toEqual(written.toReversed());
});

test('during a partition, finds an account by its normalized address and never reports one as missing', async () => {
  const account = { ...accountOf(1), email: 'Me@xn--bcher-kva.example', normalizedEmail: 'me@xn--bcher-kva.example' };
  const reader = (accounts: readonly AccountRecord[]) => ({
    accountByEmail: async (key: string) => {
      const found = accounts.find(({ normalizedEmail }) => normalizedEmail === key);
      if (found === undefined) throw new StoreUnavailable('cut');
      return found;
    },
  });
  expect(await findAccountByAddress(reader([account]), `me@${COMPOSED}.example`, REQUESTER)).toBe(account);
  await expect(findAccountByAddress(reader([]), `me@${COMPOSED}.example`, REQUESTER)).rejects.toThrow(StoreUnavailable);
});

test.each([
  // U+037E normalizes to a semicolon, which mail servers treat as an address separator.
  ['a\u037eb@example.org', false],
  ['a\u3000b@example.org', false],
  ['a\u00a0b@example.org', false],
  [`${DECOMPOSED}@${DECOMPOSED}.example`, true],
])('isEmailAddress(%j) is %s', (email, isAddress) => expect(isEmailAddress(email)).toBe(isAddress));

test('the normalized domain matches the delivery domain for every capital letter', () => {
  const capitals = Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code)).filter(
    (letter) => letter.toLowerCase() !== letter,
  );
  const domains = capitals.map((letter) => `α${letter}-1.example`).filter((domain) => domainToASCII(domain) !== '');
  expect(domains).toContain('αΣ-1.example');
  expect(domains.filter((domain) => normalizeEmail(`me@${domain}`) !== `me@${domainToASCII(domain)}`)).toEqual([]);
});

describe('a domain with a final capital sigma', () => {
  const typed = 'ana@ΟΔΟΣ-1.example';
  const other = 'ana@οδος-1.example';
  const otherKey = `ana@${domainToASCII('οδος-1.example')}`;
  const find = (email: string, account: AccountRecord) =>
    findAccountByAddress(
      { accountByEmail: async (key) => (key === account.normalizedEmail ? account : undefined) },
      email,
      REQUESTER,
    );

  test.each([other, otherKey])('finds the account that an earlier release stored under %s', async (key) => {
    const account = { ...accountOf(1), email: typed, normalizedEmail: key };
    expect(await find(typed, account)).toBe(account);
  });

  test.each([other, otherKey])("neither finds nor replaces the other domain's account under %s", async (key) => {
    const account = { ...accountOf(1), verified: false, email: other, normalizedEmail: key };
    expect(await find(other, account)).toBe(account);
    expect(await find(typed, account)).toBeUndefined();
  });

  test('stays distinct in an address that is too long for Punycode', () => {
    const padding = 'a'.repeat(235);
    expect(normalizeEmail(padding + typed)).toBe(`${padding}ana@οδοσ-1.example`);
  });
});

test.each([
  '“ana@example.org”',
  '«ana@example.org',
  'ana@example.org。',
  'ana@example.org…',
  '＜ana@example.org＞',
  '•ana@example.org',
  'o’brien@example.org',
  'ana@my–host.example',
  "'ana@example.org",
  '`ana@example.org',
])('%s is valid only for an existing account', (email) =>
  expect([isEmailAddress(email), isNewEmailAddress(email)]).toEqual([true, false]),
);

test.each([
  "o'brien@example.org",
  '_ana+1@example.org',
  'andré@bücher.example',
  'marcel·li@example.cat',
  'ジョン・スミス@例え.jp',
  'संपर्क@डाटा.भारत',
])('%s is valid for a new account', (email) => expect(isNewEmailAddress(email)).toBe(true));
