/** Tests searching, grouping and the displayed text of a password history. */

import { domainToASCII, domainToUnicode } from 'node:url';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { displayText, groupVersions, searchGroups } from '../../../../app/domain/password-history/display.ts';
import { listVersions } from '../../../../app/domain/password-history/listing.ts';
import { toUnicode } from '../../../../app/domain/password-history/punycode.ts';
import { SEED } from '../../../support/seed.ts';

const LOGINS = [
  { id: 'bank', hostname: 'https://www.bank.example', username: 'José', replacedAt: 2 },
  { id: 'city', hostname: 'https://xn--mnchen-3ya.example', username: 'ana@bank.example', replacedAt: 2 },
  { id: 'shop', hostname: 'https://shop.example', username: null, replacedAt: 2 },
  { id: 'auth', hostname: 'http://auth.example', httpRealm: 'Staff only', replacedAt: 2 },
  { id: 'mail', hostname: 'https://mail.example', formSubmitURL: 'https://sso.test', username: 'ana', replacedAt: 1 },
].map((login) => ({ ...login, password: 'secret' }));
const GROUPS = groupVersions(
  listVersions(
    LOGINS.map((record) => ({ id: record.id, record, replacedAt: record.replacedAt })),
    new Map([['shop', { id: 'shop', hostname: 'https://shop.example', password: 'new' }]]),
  ),
);
const idsOf = (groups: typeof GROUPS) => groups.map(({ versions }) => versions.map(({ login }) => login.id));

test("a deletion's group is sorted by host, and has no login that the same upload has changed", () =>
  expect(idsOf(GROUPS)).toEqual([['auth', 'bank', 'city'], ['shop'], ['mail']]));

test.each([
  ['  JOSE ', [['bank']]],
  ['ana example', [['city'], ['mail']]],
  ['ana@bank.example', [['city']]],
  ['München', [['city']]],
  ['münch', [['city']]],
  ['unchen.ex', [['city']]],
  ['xn--mnchen', [['city']]],
  ['https://münchen.example/rathaus', [['city']]],
  ['sso', [['mail']]],
  ['https://shop.example/login?next=1', [['shop']]],
  ['staff', [['auth']]],
  ['secret', []],
  ['null', []],
  ['.*', []],
])('a search for "%s" finds %j', (query, ids) => expect(idsOf(searchGroups(GROUPS, query))).toEqual(ids));

test('control characters are spelled out, and right-to-left letters stay', () =>
  expect(displayText('a\u202Egro.\u2066\n\0שלום')).toBe('a[U+202E]gro.[U+2066][U+000A][U+0000]שלום'));

test('a long text keeps both ends, and no character is split', () =>
  expect(displayText(`${'🔑'.repeat(100_000)}.example`)).toBe(`${'🔑'.repeat(60)}…${'🔑'.repeat(52)}.example`));

test.each([
  ['https://xn--bcher-kva.example:8443', 'https://bücher.example:8443'],
  ['https://www.xn--e1afmkfd.xn--p1ai', 'https://www.пример.рф'],
  ['https://axn--bcher-kva.example', 'https://axn--bcher-kva.example'],
  ['https://xn--bcher-kv.xn--a-.xn--99999999999a', 'https://xn--bcher-kv.xn--a-.xn--99999999999a'],
])('the site %s is shown as %s', (origin, shown) => expect(toUnicode(origin)).toBe(shown));

test('generated international names are decoded as Node decodes them', async () => {
  const anyLabel = fc.string({ unit: fc.constantFrom(...'ab1-üçжя日本語𠮷'), minLength: 1, maxLength: 10 });
  const property = fc.property(anyLabel, (label) => {
    const host = domainToASCII(`${label}.example`);
    expect(toUnicode(host)).toBe(domainToUnicode(host));
  });
  await fc.assert(property, { seed: SEED, numRuns: 500 });
});
