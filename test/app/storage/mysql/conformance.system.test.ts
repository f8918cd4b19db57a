/** Runs the conformance suites and the model-based test on real MySQL, with three dbwriters. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { sql } from 'kysely';
import { runAccountLifecycle, secretsIn } from '../../../support/account-lifecycle.ts';
import { startAccountsService } from '../../../support/accounts-service.ts';
import { emptyDatabase, openMysqlBacking, setUnfriendlyDefaults, useMysql } from '../../../support/mysql.ts';
import { plainUser, secure } from '../../../support/secured-user.ts';
import { openStoreFixture } from '../../../support/store-fixture.ts';
import { describeAccountLimits } from '../account-limits-conformance.ts';
import { describeAssignments } from '../assignment-conformance.ts';
import { describeStoreConformance } from '../conformance.ts';
import { describeDeviceCommands } from '../device-command-conformance.ts';
import { describeEmailChange } from '../email-change-conformance.ts';
import { describeMailOperations } from '../mail-conformance.ts';
import { expectMatchesModel } from '../model-walk.ts';
import { describeOperatorCommands } from '../operator-conformance.ts';
import { describeResetOtp } from '../reset-otp-conformance.ts';
import { describeRevocation } from '../revocation-conformance.ts';
import { describeSignOut } from '../sign-out-conformance.ts';
import { describeDeletion } from '../sql/deletion-conformance.ts';
import { describePruning } from '../sql/pruning-conformance.ts';
import { describeAccountOperations } from '../store-conformance.ts';
import { describeLimitsAndEvents, describeTokenOperations } from '../token-conformance.ts';

const server = useMysql();
let backing: Awaited<ReturnType<typeof openMysqlBacking>>;
beforeAll(async () => {
  await setUnfriendlyDefaults(server());
  backing = await openMysqlBacking(server());
});
afterAll(() => backing.close());

const open = async () => ({ ...backing, close: () => emptyDatabase(server()) });
const openFixture = async () => openStoreFixture({ backing: await open() });

describeAccountOperations('MySQL', open);
describeTokenOperations('MySQL', open);
// One of these tests closes its store.
describeLimitsAndEvents('MySQL', () => emptyDatabase(server()).then(() => openMysqlBacking(server())));
describeMailOperations('MySQL', open);
describeAssignments('MySQL', open);
describeOperatorCommands('MySQL', open);
describePruning('MySQL', open);
describeDeletion('MySQL', async () => ({ ...(await open()), database: server().operator.database }));
describeStoreConformance('MySQL', openFixture);
describeDeviceCommands('MySQL', openFixture);
describeSignOut('MySQL', open);
describeRevocation('MySQL', open);
describeResetOtp('MySQL', open);
describeEmailChange('MySQL', open);
describeAccountLimits('MySQL', open);

test('a user with a second factor resets the password with the recovery key, and signs in with a code', async () => {
  const service = await startAccountsService({ backing: await open() });
  try {
    const { client, email, startReset, backupCodes, recoveryKey, nextCode, kBOf, kB } =
      await plainUser(service).then(secure);
    const reset = await startReset();
    await client.verifyResetCode(reset.accountResetToken, backupCodes[0]);
    await client.resetAccount({ ...reset, recoveryKey });
    const session = await client.login({ email, password: 'second', keys: true });
    expect(await client.verifySessionCode(session.sessionToken, backupCodes[0])).toBe(false);
    expect(await client.verifySessionCode(session.sessionToken, nextCode())).toBe(true);
    expect(await kBOf(session)).toBe(kB);
  } finally {
    await service.close();
  }
});

test("the dbwriter's login deletes a user's purged rows beyond the newest 100", async () => {
  const { store, close } = await open();
  try {
    const user = { service: 'sync-1.5', email: 'ana@a.example' };
    await store.addNode(user.service, { node: 'https://node.example.org', capacity: 10 });
    for (let key = 1; key <= 110; key += 1) {
      const seen = (await store.findUser(user)).user;
      const claims = { generation: BigInt(key), keysChangedAt: BigInt(key), clientState: String(1000 + key) };
      await store.assignUser(user, { seen, claims });
      if (seen !== undefined && seen.generation > 1n)
        await store.forgetData(user.service, { uid: seen.uid, cursor: '' });
    }
    const rows = await server()
      .operator.database.selectFrom('users')
      .select('generation')
      .orderBy('generation')
      .execute();
    // The first row was never purged, and the last two were not yet purged at the last change.
    expect(rows.map((row) => Number(row.generation))).toEqual([
      1,
      ...Array.from({ length: 102 }, (_, index) => 9 + index),
    ]);
  } finally {
    await close();
  }
});

test('no row contains an account secret in any encoding', async () => {
  const fixture = await openFixture();
  try {
    const email = 'Ana@example.org';
    const { secrets } = await runAccountLifecycle(fixture, email);
    const { database } = server().operator;
    const values: unknown[] = [];
    for (const table of (await sql<object>`show tables`.execute(database)).rows.flatMap(Object.values))
      values.push(
        ...(await sql<object>`select * from ${sql.table(table)}`.execute(database)).rows.flatMap(Object.values),
      );
    const dump = Buffer.concat(values.map((value) => (Buffer.isBuffer(value) ? value : Buffer.from(String(value)))));
    // The address is the positive control.
    expect(secretsIn(dump, secrets.set('email', Buffer.from(email)))).toEqual(['email']);
  } finally {
    await fixture.close();
  }
});

test('the MySQL store matches the reference model', () => expectMatchesModel(() => backing.store, { runs: 30 }));

// Six users with 100 rows each exceed the rows that one query reads.
test.each([2, 100])('simultaneous lookups of users with %d rows each find their own user', async (rowsEach) => {
  const { store, close } = await open();
  try {
    const service = 'sync-1.5';
    await store.addNode(service, { node: 'https://node.example.org', capacity: 10 });
    const emails = ['ana', 'Ana', 'ben', 'cy', 'di', 'ed'].map((name) => `${name}@a.example`);
    const statesOf = (index: number) => Array.from({ length: rowsEach }, (_, key) => String(1000 * (index + 1) + key));
    for (const [index, email] of emails.entries()) {
      for (const [key, clientState] of statesOf(index).entries()) {
        const seen = (await store.findUser({ service, email })).user;
        const claims = { generation: BigInt(key + 1), keysChangedAt: BigInt(key + 1), clientState };
        await store.assignUser({ service, email }, { seen, claims });
      }
    }
    const [unknownUser, unknownService, ...found] = await Promise.all([
      store.findUser({ service, email: 'nobody@a.example' }),
      store.findUser({ service: 'none-1', email: 'ana@a.example' }),
      ...emails.map((email) => store.findUser({ service, email })),
    ]);
    expect(unknownUser).toEqual({ pattern: '{node}/1.5/{uid}', user: undefined });
    expect(unknownService).toEqual({ pattern: undefined, user: undefined });
    expect(found.map(({ user }) => [user?.clientState, ...(user?.oldClientStates ?? [])])).toEqual(
      emails.map((_, index) => statesOf(index).toReversed()),
    );
  } finally {
    await close();
  }
});
