/** Tests the token server's own checks of a user, with a dbwriter that would accept anything. */

import { expect, test } from '@jest/globals';
import { RETIRED_GENERATION } from '../../../../app/domain/assignments/decide-user.ts';
import { createAssigner } from '../../../../app/services/tokenserver/assigning.ts';
import type { VerifiedIdentity } from '../../../../app/services/tokenserver/proofs/proof.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { ADMIT_ALL } from '../../../support/token-service.ts';

const FIREFOX = 'ana@accounts.example';
const THUNDERBIRD = 'ana:thunderbird@accounts.example';
const CLAIMS = { generation: 20n, keysChangedAt: 10n, clientState: 'aa' };
const STORED = { ...CLAIMS, uid: 1, oldClientStates: ['bb'], hasNode: true };
const RETIRED = { ...STORED, generation: RETIRED_GENERATION };
const NEW_KEY = { generation: 21n, keysChangedAt: 21n, clientState: 'cc' };
const passwordHistory = { startsAt: 0, expiresAt: 1 };

type Claims = Partial<VerifiedIdentity>;
interface Setup {
  readonly users?: Readonly<Record<string, object>>;
  readonly settleUser?: () => Promise<object>;
  readonly onAdmitted?: () => void;
}

/** Resolves to the source of the user's uid, or to the error's code or name. */
function assign(
  claims: Claims,
  { users = { [FIREFOX]: STORED }, settleUser, onAdmitted }: Setup = {},
): Promise<string> {
  const assigner = createAssigner({
    reader: { findUser: async ({ email }: { email: string }) => ({ pattern: '', user: users[email] }) } as never,
    writer: { settleUser: settleUser ?? (async () => ({ ...CLAIMS, outcome: 'settled', uid: 2 })) } as never,
    admit: ADMIT_ALL,
    onAdmitted,
    newUsers: true,
    count: () => undefined,
  });
  return assigner({ service: 'sync-1.5', proof: { ...CLAIMS, email: FIREFOX, deviceId: undefined, ...claims } }).then(
    ({ uid }) => (uid === STORED.uid ? 'replica' : 'dbwriter'),
    ({ code, name }) => code ?? name,
  );
}

test.each<[string, string, Claims]>([
  ['the stored claims', 'replica', {}],
  ['a newer generation', 'dbwriter', { generation: 21n }],
  ['a new key', 'dbwriter', NEW_KEY],
  ['an older generation', 'INVALID_GENERATION', { generation: 19n }],
  ['an older key', 'INVALID_KEYS_CHANGED_AT', { keysChangedAt: 9n }],
  ['a replaced client state', 'STALE_CLIENT_STATE', { ...NEW_KEY, clientState: 'bb' }],
  ['no client state', 'EMPTY_CLIENT_STATE', { ...NEW_KEY, clientState: '' }],
  // A replica that lags could cause these three rejections.
  ['a new client state of the same generation', 'dbwriter', { clientState: 'cc' }],
  ['a new client state of the same key', 'dbwriter', { generation: 21n, clientState: 'cc' }],
  ['a key that is newer than the generation', 'dbwriter', { keysChangedAt: 21n }],
])('for %s, the result is: %s', async (_what, expected, claims) => expect(await assign(claims)).toBe(expected));

test.each<[string, string, Claims]>([
  ['a newer generation', 'replica', { generation: 21n }],
  ['an older generation', 'INVALID_GENERATION', { generation: 19n }],
  ['another client state', 'CLIENT_STATE_WITHOUT_GENERATION', { clientState: 'cc' }],
  ['a newer key with the stored client state', 'NO_SYNC_DATA', { keysChangedAt: 11n }],
  ['a new key', 'NO_SYNC_DATA', NEW_KEY],
])('for a password history sign-in with %s, the result is: %s', async (_what, expected, claims) =>
  expect(await assign({ ...claims, passwordHistory })).toBe(expected),
);

test('a user without a node gets a new one, but not by a password history sign-in', async () => {
  const users = { [FIREFOX]: { ...STORED, hasNode: false } };
  expect([await assign({}, { users }), await assign({ passwordHistory }, { users })]).toEqual([
    'dbwriter',
    'NO_SYNC_DATA',
  ]);
});

test.each([
  ['its retired user', FIREFOX, { [FIREFOX]: RETIRED }],
  ['a new Firefox user', FIREFOX, { [THUNDERBIRD]: RETIRED }],
  ['a new Thunderbird user', THUNDERBIRD, { [FIREFOX]: RETIRED }],
  ['a known Thunderbird user', THUNDERBIRD, { [FIREFOX]: RETIRED, [THUNDERBIRD]: STORED }],
])('a retired account is not admitted as %s, but another account is', async (_what, email, users) => {
  let admissions = 0;
  const onAdmitted = () => {
    admissions += 1;
  };
  for (const claims of [{ email }, { email, passwordHistory }])
    expect(await assign(claims, { users, onAdmitted })).toBe('INVALID_GENERATION');
  expect([await assign({ email: 'ben@accounts.example' }, { users, onAdmitted }), admissions]).toEqual(['dbwriter', 1]);
});

test('a newer generation is rejected if the dbwriter knows a still newer one', async () => {
  const settleUser = async () => ({ outcome: 'refused', refusal: 'old-generation' });
  expect(await assign({ generation: 21n }, { settleUser })).toBe('INVALID_GENERATION');
});

test('a rejection that the dbwriter cannot confirm is an outage', async () => {
  const settleUser = () => Promise.reject(new StoreUnavailable('down'));
  expect(await assign({ clientState: 'cc' }, { settleUser })).toBe('StoreUnavailable');
});

test('a lack of capacity is an outage only for a known user', async () => {
  const settleUser = async () => ({ outcome: 'no-capacity' });
  expect([await assign(NEW_KEY, { settleUser }), await assign({}, { settleUser, users: {} })]).toEqual([
    'UNAVAILABLE',
    'NO_CAPACITY',
  ]);
});
