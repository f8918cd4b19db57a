/** Runs the operator's commands for Aurora as processes, in order, against moto and real MySQL servers. */

import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { seededAccounts } from '../../../app/loadtest/seeded-accounts.ts';
import { createMysqlTarget } from '../../../app/loadtest/store/mysql-target.ts';
import { seed } from '../../../app/loadtest/store/seed.ts';
import { readJsonSecret } from '../../../app/platform/settings/secrets.ts';
import { readKeyring } from '../../../app/services/dbwriter/keyring.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { openJournal } from '../../../app/storage/journal/journal.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import { mysqlLoginSchema } from '../../../app/storage/mysql/login.ts';
import { FORCED_RESET_SALT } from '../../../app/storage/records.ts';
import { query } from '../../../app/store-move/sql/export.ts';
import { dataTables } from '../../../app/store-move/sql/import.ts';
import { rdsRootsOf } from '../../../cli/aws/secrets/mysql-login.ts';
import { requireWriterInPrimary } from '../../../cli/destroy/aurora.ts';
import { auroraCheck } from '../../../cli/doctor/aurora.ts';
import { REGIONS } from '../../../regions/aws-facts.ts';
import { withKind } from '../../../regions/schema.ts';
import { createCredentials, type MysqlServer, startMysqlServer } from '../../../tools/mysql/server.ts';
import type { Member } from '../../../tools/rehearse/aurora/global-database.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { inspect } from '../../../tools/trial/inspect.ts';
import { eventually } from '../../../tools/waiting.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { openMysqlStore } from '../../support/mysql.ts';
import { addAccount, assignUser } from '../../support/stores.ts';
import { startAuroraAccount } from './support/aurora-account.ts';

jest.setTimeout(1_200_000);
const EAST = 'us-east-1';
const WEST = 'us-west-2';
const NODE = 'https://storage.example.org';
const secret = (name: string) => `secretsmanager:picl-idp/mysqltest/${name}`;
const journalOf = (region: string) =>
  openJournal(`arn:aws:logs:${region}:${mysqltest.account}:log-group:/picl-idp/mysqltest/journal`);

const cleanup = new AsyncDisposableStack();
let account: Awaited<ReturnType<typeof startAuroraAccount>>;
/** The server behind the temporary cluster of a restore. */
let restored: MysqlServer;

beforeAll(async () => {
  account = await startAuroraAccount(cleanup);
  Object.assign(process.env, account.env, { AWS_REGION: EAST });
  await journalOf(EAST).append([{ kind: 'heartbeat', at: Date.now() }]);
});
afterEach(() => {
  account.state.lostRegion = '';
});
afterAll(() => cleanup.disposeAsync());

const member = (region: string) => account.database.members.find((candidate) => candidate.region === region) as Member;
const sqlIn = (region: string, text: string) => query(member(region).server.operator.database, text);
const openDbwriter = async () =>
  cleanup.adopt(
    await openMysqlStore(member(EAST).server, { MYSQL_ROLE_SECRET: secret('mysql-role/dbwriter') }),
    (store) => store.close(),
  );

async function succeed(line: string): Promise<string> {
  const { code, stdout, stderr } = await account.piclIdp(line);
  if (code !== 0) throw new Error(stdout + stderr);
  return stdout;
}

async function fail(line: string): Promise<string> {
  const { code, stderr } = await account.piclIdp(line);
  expect(code).not.toBe(0);
  return stderr;
}

async function doctorProblems(): Promise<readonly string[]> {
  const context = { stacks: account.stacks, fix: false, contact: undefined, resolveNs: async () => [] };
  const findings = await auroraCheck.run({ ...context, environment: withKind(mysqltest) });
  return findings.filter(({ verdict }) => verdict !== 'ok').map(({ detail }) => detail);
}

test('the emulator has the resources as they are declared', async () =>
  expect((await inspect(account.registry, account.moto)).flatMap(({ differences }) => differences)).toEqual([]));

test('every supported region has an RDS root certificate', async () => {
  const roots = await rdsRootsOf({ region: EAST, replicaRegions: Object.keys(REGIONS) });
  expect(new X509Certificate(String(roots[0])).subject).toContain('CN=Amazon RDS us-east-1 Root CA RSA2048 G1');
});

test('cluster init creates the database and its users once', async () => {
  expect(await doctorProblems()).toEqual(['it is not initialized']);
  expect(await succeed('cluster init mysqltest')).toBe(
    'mysqltest: ran 0001-schema, 0002-security; the MySQL writer is in us-east-1\n',
  );
  expect(JSON.parse(await succeed('cluster migrate mysqltest --json'))).toMatchObject({ steps: [] });
  expect(await doctorProblems()).toEqual([]);
  const login = await readJsonSecret(secret('mysql-role/dbwriter'), mysqlLoginSchema);
  const target = createMysqlTarget(connectAsOperator(member(EAST).server.url, login));
  const { keyring } = await readKeyring(secret('sealing-keyring'));
  const accounts = seededAccounts('{"x":"abcd"}');
  await seed(target, { accounts, count: 3, keyring, onProgress: () => undefined }).finally(target.close);
});

test('a switchover moves the writer, after which destroy asks to switch back', async () => {
  const command = `region switchover ${WEST} --environment mysqltest --json`;
  expect(JSON.parse(await succeed(command))).toMatchObject({ outcome: 'done' });
  expect(await sqlIn(EAST, 'select region, @@read_only as readOnly from replication')).toEqual([
    { region: WEST, readOnly: 1 },
  ]);
  expect(JSON.parse(await succeed(command))).toMatchObject({ outcome: 'already' });
  await expect(requireWriterInPrimary('mysqltest', account.stacks)).rejects.toThrow(`region switchover ${EAST}`);
});

test('promote opens writes after a failover that was started elsewhere', async () => {
  await account.database.moveWriter(member(WEST), member(EAST), false);
  expect(await doctorProblems()).toEqual([expect.stringContaining('writes have not been opened')]);
  await succeed(`region promote ${EAST} --environment mysqltest --yes`);
  expect(await doctorProblems()).toEqual([]);
});

test('a promotion needs nothing of the lost primary region, which rejoins without its last writes', async () => {
  await account.database.setLink({ isCut: true, delayMs: 0 });
  await sqlIn(EAST, "insert into counters values ('lost', 1)");
  account.state.lostRegion = EAST;
  expect(await fail(`region switchover ${WEST} --environment mysqltest`)).toContain('needs both regions');
  expect(await fail(`region promote ${WEST} --environment mysqltest`)).toContain('pass --yes');
  expect(account.database.writer?.region).toBe(EAST);
  const { sequences } = JSON.parse(await succeed(`region promote ${WEST} --environment mysqltest --yes --json`));
  expect(await succeed('cluster migrate mysqltest')).toContain(`the MySQL writer is in ${WEST}`);
  account.state.lostRegion = '';
  await account.database.setLink({ isCut: false, delayMs: 0 });
  await eventually(async () =>
    expect(await sqlIn(EAST, 'select * from counters')).toEqual([{ name: 'uid', value: sequences.uid }]),
  );
});

test('a switchover that finds the writer already moved skips the uids that a failover may have lost', async () => {
  const [before] = await sqlIn(WEST, 'select value from counters');
  await account.database.moveWriter(member(WEST), member(EAST), false);
  await succeed(`region switchover ${EAST} --environment mysqltest`);
  expect(await sqlIn(EAST, 'select value from counters')).toEqual([{ value: Number(before?.['value']) + 10_000_000 }]);
});

test('doctor warns if only one region has a pending patch', async () => {
  account.state.unpatchedRegion = WEST;
  const problems = await doctorProblems();
  account.state.unpatchedRegion = '';
  expect(problems).toEqual([`only ${WEST} has a pending system-update, so RDS may refuse a failover`]);
});

/** Takes the state at `time`. `serve` puts it behind the endpoint of a temporary cluster. */
async function backUp() {
  const tables = await Promise.all(
    dataTables('accounts').map(async (table) => ({ table, rows: await sqlIn(EAST, `select * from ${table}`) })),
  );
  const serve = async (host: string) => {
    const operator = await readJsonSecret(secret('mysql-role/operator'), mysqlLoginSchema);
    const credentials = { ca: account.ca, logins: { ...createCredentials(account.ca).logins, operator } };
    restored = await startMysqlServer({ parent: memoryTmpdir(), credentials, domainNames: ['mysql.test', host] });
    cleanup.defer(restored.stop);
    for (const { table, rows } of tables)
      for (const values of rows.map(Object.values))
        await query(restored.operator.database, `insert into ${table} values (${values.map(() => '?')})`, values);
    account.state.restoredPort = restored.port;
  };
  const time = new Date().toISOString();
  await sleep(1000);
  return { time, serve };
}

test('a restore resumes after a failure, repairs the damage, and revives nothing that was revoked', async () => {
  const store = await openDbwriter();
  const kept = await addAccount(store, 1);
  const deleted = await addAccount(store, 2);
  const changed = await addAccount(store, 3);
  await store.addNode(SYNC_SERVICE, { node: NODE, capacity: 10 });
  const backup = await backUp();
  const command = `cluster restore mysqltest --to ${backup.time}`;
  const laterUid = await assignUser(store, 'later', { node: NODE });
  const at = Date.now();
  // One change is only in the other region's journal, and one only in the feed.
  await journalOf(WEST).append([{ kind: 'passwordChange', uid: changed.uid, at, generation: changed.generation + 1 }]);
  await store.deleteAccount(deleted, {
    deadAt: at,
    onlyUnverified: false,
    events: [{ kind: 'delete', uid: deleted.uid, at, details: {} }],
  });
  // Versions of one security record race during the replay. The last part of a record is its version.
  const securityEntry = (version: number) =>
    ({ kind: 'security', uid: kept.uid, at, sealed: `k.totp.${version}` }) as const;
  await journalOf(WEST).append([1, 2, 3, 5, 4].map(securityEntry));
  await store.setSecurity(changed, {
    seen: undefined,
    sealedSecurity: 'k.lock.1',
    events: [{ kind: 'security', uid: changed.uid, at, details: { sealed: 'k.lock.1' } }],
  });
  await store.updateNode(SYNC_SERVICE, { node: NODE, revokedAt: at, closed: true });
  const replication = await sqlIn(EAST, 'select * from replication');
  await sqlIn(EAST, 'drop table accounts');

  expect(await fail('cluster restore mysqltest --to 2020-01-01T00:00:00Z')).toContain('--to: got 2020-01-01');
  expect(await fail(command)).toContain('pass --yes');
  account.state.lostRegion = WEST;
  expect(await fail(`${command} --yes`)).toContain('pass --though-unrecorded');
  expect(await succeed(`${command} --though-unrecorded --dry-run`)).toMatch(
    /operator locks can go back.*WARNING: .*second factors, recovery keys and locks may be lost.*Expected pause: .* tunnel/s,
  );
  account.state.lostRegion = '';
  const [, endpoint = ''] = /i-online: no route to ([\w.-]+)/.exec(await fail(`${command} --yes`)) ?? [];
  // Writes are still open, so an empty table would let anyone sign up with a user's address.
  expect(await sqlIn(EAST, "show tables like 'accounts'")).toEqual([]);
  await backup.serve(endpoint);
  await sqlIn(EAST, "create trigger failure before insert on events for each row signal sqlstate '45000'");
  const interrupted = await account.piclIdp(`${command} --yes`);
  expect(interrupted.stderr).toContain('1644');
  expect(interrupted.stdout).toMatch(/^Expected pause: .* tunnel .*\nPausing writes/m);
  await expect(addAccount(store, 4)).rejects.toThrow(StoreUnavailable);
  expect(await fail('cluster init mysqltest')).toContain('picl-idp cluster restore');
  expect(await doctorProblems()).toHaveLength(2);
  await sqlIn(EAST, 'drop trigger failure');
  expect(JSON.parse(await succeed(`${command} --yes --json`)).totals).toMatchObject({
    accounts: { count: 5 },
    sessions: { count: 0 },
  });

  const saltOf = async ({ uid }: { uid: string }) =>
    (await store.accountByUid(uid, { clientAddress: 'test' }))?.authSalt;
  expect([await saltOf(kept), await saltOf(deleted), await saltOf(changed)]).toEqual([
    kept.authSalt,
    undefined,
    FORCED_RESET_SALT,
  ]);
  const securityOf = async ({ uid }: { uid: string }) =>
    (await store.sealedAccountByUid(uid, { clientAddress: 'test' }))?.sealedSecurity;
  expect([await securityOf(kept), await securityOf(changed)]).toEqual(['k.totp.5', 'k.lock.1']);
  expect(await store.nodesOf(SYNC_SERVICE)).toMatchObject([{ node: NODE, revokedAt: at, closed: true }]);
  expect(await sqlIn(EAST, 'select * from replication')).toEqual(replication);
  expect(await assignUser(store, 'new', { node: NODE })).toBeGreaterThan(laterUid);
  const journaled = await Readable.from(journalOf(EAST).read(0)).toArray();
  expect(journaled).toContainEqual({ kind: 'delete', uid: deleted.uid, at });
  expect(await doctorProblems()).toEqual([]);
});

test("store move pauses an environment's MySQL, and reopens it on --undo", async () => {
  const { url, logins, operator } = restored;
  await query(operator.database, 'create database picl2 collate utf8mb4_0900_bin');
  writeFileSync(join(account.root, 'mysql.json'), JSON.stringify({ url: `${url}2`, ...logins.operator }), {
    mode: 0o600,
  });
  const store = await openDbwriter();
  const command = 'store move --from env:mysqltest --to mysql:mysql.json';
  expect(JSON.parse(await succeed(`${command} --estimate --json`))).toEqual({ seconds: 1, isTunneled: true });
  await addAccount(store, 6);
  const { stdout, stderr } = await account.piclIdp(`${command} --no-open`);
  expect(stdout).toContain('The copy is verified');
  expect(stderr).toMatch(/Expected pause: .* through a Session Manager tunnel.*pausing writes/s);
  await expect(addAccount(store, 5)).rejects.toThrow(StoreUnavailable);
  expect(await fail(`cluster restore mysqltest --to ${new Date().toISOString()}`)).toContain('cannot be restored');
  await succeed(`${command} --undo`);
  await addAccount(store, 5);
});

test("keys renew replaces a service's password in its secret and in MySQL", async () => {
  const readLogin = () => readJsonSecret(secret('mysql-role/webhead'), mysqlLoginSchema);
  const old = await readLogin();
  const logIn = (password: string) => {
    const { database, close } = connectAsOperator(member(EAST).server.url, { ...old, password });
    return query(database, 'select 1 from accounts').finally(close);
  };
  await succeed('keys renew mysqltest --passwords');
  await expect(logIn(old.password)).rejects.toThrow('Access denied');
  await logIn((await readLogin()).password);
  expect(await doctorProblems()).toEqual([]);
});

test.each([
  ['cluster init mysqltest --contact 127.0.0.1:9042', '--contact is for Cassandra'],
  ['cluster restore mysqltest --to 2026-02-30T00:00:00Z', 'allowed: a time with seconds and a zone'],
  ['cluster restore mysqltest --yes', 'need --to or --snapshot'],
  ['region promote eu-west-1 --environment mysqltest', 'allowed: us-east-1, us-west-2'],
  ['ring status mysqltest', 'has no Cassandra cluster'],
  ['store move --from env:mysqltest/mysql --to env:mysqltest/cassandra', 'first run this with --no-open'],
])('%s is refused', async (line, message) => expect(await fail(line)).toContain(message));

// This test is the last one, because nothing rebuilds the global database.
test('a detached replica becomes the writer for all commands, and the old writer goes on standby', async () => {
  const command = `region promote ${WEST} --environment mysqltest --yes`;
  const [before] = await sqlIn(WEST, 'select value from counters');
  // A stalled switchover does not hold up a detach.
  account.database.moving = { to: member(WEST), mayLoseData: false };
  account.state.lostRegion = EAST;
  expect(await succeed(`${command} --detach`)).toContain(`${WEST} now has the writer`);
  account.database.moving = undefined;
  expect(await fail(`${command} --detach`)).toContain(`the dbwriters in ${EAST} could not be put on standby`);
  expect(await sqlIn(WEST, 'select region, @@read_only as readOnly from replication')).toEqual([
    { region: WEST, readOnly: 0 },
  ]);
  expect(await sqlIn(WEST, 'select value from counters')).toEqual([{ value: Number(before?.['value']) + 10_000_000 }]);

  account.state.lostRegion = '';
  expect(await succeed('cluster migrate mysqltest')).toContain(`the MySQL writer is in ${WEST}`);
  expect(await sqlIn(EAST, 'select region from replication')).toEqual([{ region: EAST }]);
  expect(await succeed(command)).toContain(`${WEST} already has the writer`);
  expect(await sqlIn(EAST, 'select region from replication')).toEqual([{ region: WEST }]);
  expect(await fail(`region promote ${EAST} --environment mysqltest --yes`)).toContain('must first rejoin');
  expect(await fail(`region switchover ${WEST} --environment mysqltest`)).toContain('is not part of the global');
  expect(await doctorProblems()).toEqual([
    `it does not replicate from the detached writer in ${WEST}`,
    'it has the writer, but is not part of the global database',
  ]);
});
