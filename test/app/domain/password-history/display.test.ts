/** Tests searching, grouping and the displayed text of a password history. */

import { expect, test } from '@jest/globals';
import { displayText, groupVersions, searchGroups } from '../../../../app/domain/password-history/display.ts';
import { listVersions } from '../../../../app/domain/password-history/restore.ts';

const LOGINS = [
  { id: 'bank', hostname: 'https://www.bank.example', username: 'José', replacedAt: 2 },
  { id: 'city', hostname: 'https://xn--mnchen-3ya.example', username: 'ana@bank.example', replacedAt: 2 },
  { id: 'shop', hostname: 'https://shop.example', username: null, replacedAt: 2 },
  { id: 'auth', hostname: 'http://auth.example', httpRealm: 'Staff only', replacedAt: 2 },
  { id: 'mail', hostname: 'https://mail.example', username: 'ana', replacedAt: 1 },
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
