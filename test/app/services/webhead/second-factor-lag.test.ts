/** Tests a Cassandra region that has not yet received a change of the second factor. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { SESSION_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { removeSecondFactor } from '../../../../app/services/dbwriter/commands/operator-actions.ts';
import type { CassandraClient, Row } from '../../../../app/storage/cassandra/client.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { asDbwriter, cassandraStore, move, sqliteStore } from '../../../cli/store/stores.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { enroll } from '../../../support/authenticator.ts';
import { bearer, tokenIdOf } from '../../../support/bearer-fetch.ts';
import { clientOf, plainUser, secure } from '../../../support/secured-user.ts';
import { AUTH_PW, bySession, signUp, storedIdOf } from '../../../support/signed-in-clients.ts';
import { backingOver } from '../../storage/cassandra/test-store.ts';

const cluster = cassandraStore();
/** What local reads of an account return, while the region lags. */
let staleRows: readonly Row[] | undefined;
let service: AccountsService;
beforeAll(async () => {
  const read: CassandraClient['read'] = async (cql, values, options) =>
    staleRows !== undefined && options?.confirmed === undefined && cql.includes('picl_claims.accounts')
      ? staleRows
      : cluster.client.read(cql, values, options);
  service = await startAccountsService({ backing: backingOver({ client: { ...cluster.client, read } }), remote: true });
});
afterAll(() => service.close());

const readAccount = (email: string) => cluster.client.read(STATEMENTS.readSealedAccount, [email]);

/** Signs in before the setup, and again after it while the region lags. */
async function signInAroundSetup() {
  staleRows = undefined;
  const { clock } = service.fixture;
  const user = await signUp(service);
  const earlier = await user.login();
  staleRows = await readAccount(user.email);
  await enroll(clientOf(service), user.owner, () => clock.now);
  clock.now += 1;
  return { ...user, earlier, skipped: await user.login() };
}

test('a sign-in without a code ends with the lag, and so do the credentials that it issued', async () => {
  const { earlier, skipped, valid, authorize, redeem, refreshTokenFor } = await signInAroundSetup();
  const withDescendants = async (session: string) => {
    const granted = await redeem(await authorize(session, { scope: `profile ${SESSION_SCOPE}` }));
    return [session, granted.session_token, granted.refresh_token, await refreshTokenFor(granted.session_token)];
  };
  const kept = await withDescendants(earlier);
  const ended = await withDescendants(skipped);
  staleRows = undefined;
  expect(await valid(...kept)).toEqual([true, true, true, true]);
  expect(await valid(...ended)).toEqual([false, false, false, false]);
});

test('such a sign-in can neither change the password or second factor nor delete the account', async () => {
  const { email, skipped, send, must } = await signInAroundSetup();
  const errnoOf = async (...request: Parameters<typeof send>) => (await send(...request)).body['errno'];
  const started = await must<'passwordChangeToken'>('/v1/password/change/start', { email, oldAuthPW: AUTH_PW });
  const { authorization } = bearer('passwordChangeToken', started.passwordChangeToken);
  for (const session of [undefined, skipped]) {
    const change = { authPW: AUTH_PW, wrapKb: AUTH_PW, sessionToken: session && tokenIdOf(session) };
    expect(await errnoOf('/v1/password/change/finish', change, authorization)).toBe(138);
    expect(await errnoOf('/v1/account/destroy', { email, authPW: AUTH_PW }, session && bySession(session))).toBe(138);
  }
  expect(await errnoOf('/v1/totp/destroy', {}, bySession(skipped))).toBe(138);
});

test.each(['user', 'operator'])(
  'such a sign-in stays invalid after the %s removes the second factor',
  async (actor) => {
    const { uid, email, owner, earlier, skipped, valid, refreshTokenFor } = await signInAroundSetup();
    const refreshToken = await refreshTokenFor(skipped);
    staleRows = undefined;
    if (actor === 'user') await clientOf(service).destroyTotp(owner);
    else await removeSecondFactor(service.fixture.context, { uid, normalizedEmail: email });
    expect(await valid(owner, earlier, skipped, refreshToken)).toEqual([true, true, false, false]);
  },
);

test('a region that has not received the removal accepts a later sign-in', async () => {
  const { email, owner, login, valid } = await signInAroundSetup();
  const withSecondFactor = await readAccount(email);
  await clientOf(service).destroyTotp(owner);
  const session = await login();
  staleRows = withSecondFactor;
  expect(await valid(session)).toEqual([true]);
});

test('a reset asks for a second factor and a recovery key that the region has not received', async () => {
  staleRows = undefined;
  const user = await plainUser(service);
  staleRows = await readAccount(user.email);
  await secure(user);
  expect(await user.startReset()).toMatchObject({ hasTotp: true, hasRecoveryKey: true });
});

test('a store move leaves a sign-in without a code behind', async () => {
  const { uid, owner, earlier } = await signInAroundSetup();
  const target = sqliteStore();
  await move(cluster, target, { now: () => service.fixture.clock.now });
  const sessions = await asDbwriter(target, (store) => store.sessionsOf({ uid }));
  expect(sessions.map(({ storedId }) => storedId).sort()).toEqual([owner, earlier].map(storedIdOf).sort());
});
