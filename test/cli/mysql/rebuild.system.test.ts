/**
 * Loses mysqltest's clusters and secrets, and rebuilds it by docs/operations/disaster-recovery.md, against moto and real MySQL
 * servers. The accounts service runs in this process. The tests run in order.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { startJournaling } from '../../../app/services/dbwriter/events/journaling.ts';
import { readKeyring } from '../../../app/services/dbwriter/keyring.ts';
import { openJournal } from '../../../app/storage/journal/journal.ts';
import { advancePosition, readReplicationRow } from '../../../app/storage/mysql/replication/position.ts';
import { query } from '../../../app/store-move/sql/export.ts';
import type { Member } from '../../../tools/rehearse/aurora/global-database.ts';
import { eventually } from '../../../tools/waiting.ts';
import { shellAfter } from '../../e2e/rehearsals/two-regions/operator-shell.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { startAccountsService } from '../../support/accounts-service.ts';
import { totpCode } from '../../support/authenticator.ts';
import { type AwsShell, startAwsShell } from '../../support/aws-shell.ts';
import { openMysqlStore } from '../../support/mysql.ts';
import { clientOf, errnoOf, plainUser, secure } from '../../support/secured-user.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { assignUser } from '../../support/stores.ts';
import { startAuroraAccount } from './support/aurora-account.ts';

jest.setTimeout(600_000);
const EAST = 'us-east-1';
const NODE = 'https://storage.example.org';
const JOURNAL = '/picl-idp/mysqltest/journal';
const IMPORT = 'escrow import mysqltest mysqltest.escrow --key escrow.key';
const UNKNOWN_ACCOUNT = 102;
const INVALID_TOKEN = 110;
const secret = (name: string) => `secretsmanager:picl-idp/mysqltest/${name}`;

const cleanup = new AsyncDisposableStack();
let account: Awaited<ReturnType<typeof startAuroraAccount>>;
let shell: AwsShell;
let ana: Awaited<ReturnType<typeof secure>>;
let deleted: Awaited<ReturnType<typeof plainUser>>;
let lastLostUid: number;
let lastWriteAt: number;

beforeAll(async () => {
  account = await startAuroraAccount(cleanup);
  Object.assign(process.env, account.env, { AWS_REGION: EAST });
  shell = cleanup.adopt(await startAwsShell(account.env), (started) => started.stop());
});
afterAll(() => cleanup.disposeAsync());

const writer = () => (account.database.writer as Member).server;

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

async function aws(script: string): Promise<void> {
  const variables = `E=mysqltest REGIONS='us-west-2 ${EAST}' PRIMARY=${EAST} WRITER=${EAST}`;
  expect(await shell.run(`set -e\n${variables}\n${script}`)).toMatchObject({ code: 0, stderr: '' });
}

/** Starts the service with the environment's current secrets. */
async function startService() {
  const store = await openMysqlStore(writer(), { MYSQL_ROLE_SECRET: secret('mysql-role/dbwriter') });
  const { keyring } = await readKeyring(secret('sealing-keyring'));
  const service = await startAccountsService({
    keyring,
    backing: { store, reader: store, close: () => store.close() },
  });
  service.fixture.clock.now = Date.now();
  return { service, store, client: clientOf(service), [Symbol.asyncDispose]: service.close };
}

test('users sign up, the secrets are exported, and a snapshot is taken before an account and a backup code are revoked', async () => {
  await succeed('cluster init mysqltest');
  await using running = await startService();
  const { service, store, client } = running;
  const journal = openJournal(`arn:aws:logs:${EAST}:${mysqltest.account}:log-group:${JOURNAL}`);
  const journaledKinds = async () => (await Readable.from(journal.read(0)).toArray()).map(({ kind }) => kind);
  const stopJournaling = startJournaling(journal, { store, now: Date.now, log: SILENT });
  await eventually(async () => expect(await journaledKinds()).toContain('heartbeat'));
  ana = await secure(await plainUser(service));
  deleted = await plainUser(service);
  await store.addNode(SYNC_SERVICE, { node: NODE, capacity: 10 });
  await assignUser(store, 'before', { node: NODE });

  const { escrowKey } = JSON.parse(await succeed('escrow keygen escrow.key --json'));
  const settings = join(account.root, 'regions/mysqltest.ts');
  writeFileSync(
    settings,
    readFileSync(settings, 'utf8').replace('  shape:', `backups: { escrowKey: '${escrowKey}' },$&`),
  );
  await succeed('escrow export mysqltest mysqltest.escrow');
  const { database } = writer().operator;
  await advancePosition(database, { region: EAST, epoch: (await readReplicationRow(database)).epoch });
  await aws(
    `aws rds create-db-cluster-snapshot --region ${EAST} --db-cluster-identifier picl-idp-$E-${EAST} --db-cluster-snapshot-identifier nightly`,
  );

  service.fixture.clock.now = Date.now();
  expect(await client.verifySessionCode(await ana.login(), ana.backupCodes[0])).toBe(true);
  await client.destroyAccount({ ...deleted.credentials, sessionToken: deleted.owner });
  // A promotion and many reassignments put the counter far ahead of both the snapshot and the clock.
  await query(database, "update counters set value = value + 15000000 where name = 'uid'");
  lastLostUid = await assignUser(store, 'after', { node: NODE });
  await eventually(async () => expect(await journaledKinds()).toContain('delete'));
  await stopJournaling();
  lastWriteAt = Date.now();
});

test('the deleted clusters leave their backups, which are listed without a cluster', async () => {
  await aws(shellAfter('3. Delete the remains of the clusters', 'docs/operations/disaster-recovery.md'));
  await aws(shellAfter('delete the secrets and their replicas', 'docs/operations/disaster-recovery.md'));
  expect(await fail(IMPORT)).toContain('does not exist');
  await account.removeLayers('mysql', 'secrets');
  expect(account.database.members).toEqual([]);
  expect((await succeed('cluster restore mysqltest')).trim().split('\n')).toEqual([
    expect.stringMatching(/^a deleted cluster in us-east-1, from .*: --to \S+Z$/),
    expect.stringMatching(/^a deleted cluster in us-west-2/),
    expect.stringMatching(/^a snapshot in us-east-1, .*: --snapshot arn:aws:rds:.*:cluster-snapshot:nightly$/),
  ]);
});

test('a redeployed environment with new secrets pauses writes, and refuses a backup that it cannot decrypt', async () => {
  await account.deployLayers('secrets');
  await succeed('keys init mysqltest');
  await account.deployDatabase();
  await succeed('cluster init mysqltest');
  expect(await fail('cluster restore mysqltest --snapshot weekly')).toContain('--snapshot: got weekly, allowed:');
  expect(await fail('cluster restore mysqltest --snapshot nightly --yes')).toContain('decrypts none of the accounts');
  await using running = await startService();
  await expect(plainUser(running.service)).rejects.toThrow();
  expect(await fail(IMPORT)).toContain('Pass --replace');
});

test('with the escrowed secrets, a user signs in with a TOTP code and gets the same kB, and nothing revoked is back', async () => {
  await succeed(`${IMPORT} --replace`);
  expect(await succeed('cluster restore mysqltest --snapshot nightly --yes')).toMatch(
    /deletions 1, .* The lost cluster is recorded until .*is restored to [^\n]*\n$/s,
  );
  await using running = await startService();
  const { service, store, client } = running;
  const { clock } = service.fixture;
  clock.now += 60_000;
  const session = await client.login(ana.credentials);
  expect(await client.verifySessionCode(session.sessionToken, ana.backupCodes[0])).toBe(false);
  expect(await client.verifySessionCode(session.sessionToken, totpCode(ana.secret, clock.now))).toBe(true);
  expect((await client.fetchKeys({ keyFetchToken: '', ...session })).kB).toBe(ana.kB);
  expect(await errnoOf(client.securityStatus(ana.owner))).toBe(INVALID_TOKEN);
  expect(await errnoOf(client.login(deleted.credentials))).toBe(UNKNOWN_ACCOUNT);
  expect(await assignUser(store, 'new', { node: NODE })).toBeGreaterThan(lastLostUid);
});

test('the retained backup of a deleted cluster is restored as of its last write', async () => {
  const { backups } = JSON.parse(await succeed('cluster restore mysqltest --json'));
  const { options } = backups.find((backup: { kind: string }) => backup.kind === 'retained');
  const result = JSON.parse(await succeed(`cluster restore mysqltest ${options} --yes --json`));
  expect(result).toMatchObject({ isUnrecorded: false, totals: { accounts: { count: 1 }, users: { count: 2 } } });
  // The journal is replayed from the time of the data, which is before that of the backup.
  expect(Date.parse(result.to)).toBeLessThan(lastWriteAt);
});

test('without the journal, a restore needs --though-unrecorded, and says what went back even if it was resumed', async () => {
  await aws(
    `for COMMAND in delete create; do aws logs $COMMAND-log-group --region ${EAST} --log-group-name ${JOURNAL}; done`,
  );
  // A new deployment has no events from before, and its dbwriters begin a new journal.
  await query(writer().operator.database, 'delete from events');
  const journal = openJournal(`arn:aws:logs:${EAST}:${mysqltest.account}:log-group:${JOURNAL}`);
  await journal.append([{ kind: 'heartbeat', at: Date.now() }]);
  const command = 'cluster restore mysqltest --snapshot nightly --yes';
  expect(await fail(command)).toContain('pass --though-unrecorded');
  const { database } = writer().operator;
  await query(database, "create trigger failure before insert on accounts for each row signal sqlstate '45000'");
  expect(await fail(`${command} --though-unrecorded`)).toContain('1644');
  await query(database, 'drop trigger failure');
  // The journal now looks complete, but the resumed run does not replay it.
  await journal.append([{ kind: 'heartbeat', at: lastWriteAt - 600_000 }]);
  expect(await succeed(command)).toMatch(/went back. Accounts deleted since then exist again/);
  await using running = await startService();
  expect(await errnoOf(running.client.login(deleted.credentials))).toBe('ok');
});
