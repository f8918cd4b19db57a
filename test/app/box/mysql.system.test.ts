/** Tests the startup checks, backup, restore and seeding of a box on an existing MySQL server. */

import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, jest, test } from '@jest/globals';
import { sql } from 'kysely';
import { checkData } from '../../../app/box/data-folder/data-checks.ts';
import { openDataFolder } from '../../../app/box/data-folder/data-folder.ts';
import { writeOperatorsFile } from '../../../app/box/data-folder/operators-file.ts';
import { startBoxMysql } from '../../../app/box/mysql/start.ts';
import { findPorts } from '../../../app/box/network/ports.ts';
import { loadBoxConfig } from '../../../app/box/options/options.ts';
import { toStartFailure } from '../../../app/box/start-errors.ts';
import { migrateCommand } from '../../../app/cli/migrate.ts';
import { seededAccounts } from '../../../app/loadtest/seeded-accounts.ts';
import { createMysqlTarget } from '../../../app/loadtest/store/mysql-target.ts';
import { type SeedTarget, seed } from '../../../app/loadtest/store/seed.ts';
import { createKeyring, readKeyring } from '../../../app/services/dbwriter/keyring.ts';
import { saveCurrentAddress } from '../../../app/services/syncstorage/sqlite/addresses.ts';
import { openRecords } from '../../../app/services/syncstorage/sqlite/database.ts';
import { connectAsOperator, connectMysql } from '../../../app/storage/mysql/connect.ts';
import { assertMysqlSchema, migrateMysql, pendingMysqlMigrations } from '../../../app/storage/mysql/migrate.ts';
import { STATEMENTS } from '../../../app/storage/mysql/migrations/0001-schema.ts';
import { accountRow } from '../../../app/storage/sql/account-operations.ts';
import { buildRelease } from '../../../cli/release/build.ts';
import { startBox } from '../../../tools/rigs/box.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { command, record } from '../../support/cli/backups.ts';
import { piclIdp, runInProcess } from '../../support/cli/picl-idp.ts';
import { makeStoppedBox, type StoppedBox, stoppedBoxAt } from '../../support/cli/stopped-box.ts';
import { emptyDatabase, useMysql } from '../../support/mysql.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { accountOf } from '../storage/records.ts';

jest.setTimeout(180_000);
const socketPath = join(tempDir(), 'mysqld.sock');
const server = useMysql({ variables: { socket: socketPath } });
const run = (statement: string) => sql.raw(statement).execute(server().operator.database);
let root: string;
let box: StoppedBox;
beforeEach(async () => {
  await emptyDatabase(server());
  root = tempDir(memoryTmpdir());
  box = await makeStoppedBox(join(root, 'data'));
  copyFileSync(join(box.folder, 'accounts.sqlite'), join(root, 'accounts.sqlite'));
  rmSync(join(box.folder, 'accounts.sqlite'));
});

function connectionFile(changes: object = {}): string {
  const content = { url: server().url, ...server().logins.operator, ...changes };
  writeFileSync(join(root, 'mysql.json'), JSON.stringify(content), { mode: 0o600 });
  return join(root, 'mysql.json');
}

/** Runs the startup checks. @returns 'started', or the exit code and message. */
async function start(changes: object = {}, store: 'mysql' | 'sqlite' = 'mysql'): Promise<string> {
  const config = loadBoxConfig({
    parameters: ['--data', box.folder, '--mysql', connectionFile(changes)],
    environment: {},
  });
  const data = await openDataFolder(box.folder);
  try {
    const { keyring } = await readKeyring(data.secrets.sealingKeyring);
    await checkData(data, { store, keyring, needsRecords: true });
    await (await startBoxMysql({ config, data, keyring, log: SILENT })).child.stop();
    return 'started';
  } catch (error) {
    return `${toStartFailure(error)?.exitCode}: ${(error as Error).message}`;
  } finally {
    data.unlock();
  }
}

async function addUser(uid: number): Promise<void> {
  const account = await box.seal(accountOf(uid));
  await server().operator.database.insertInto('accounts').values(accountRow(account)).execute();
  await run(`insert into users values (${uid}, 1, '${account.uid}@old.example', 5, 'aa', 5, null, 1, null)`);
  box.withRecords((records) => records.write({ uid, collection: 'tabs' }, [record('a', 'sealed')]));
}

const usersWithRecords = (folder: string) =>
  stoppedBoxAt(folder).withRecords((records) => [1, 2, 3].filter((uid) => [...records.counts(uid)].length > 0));

test('names the fix for each wrong connection setting', async () => {
  const { port } = await findPorts({ port: 0 });
  await run('create database picl_ci collate utf8mb4_0900_ai_ci');
  expect(await start({ password: 'wrong' })).toMatch(/^78: .*Check the username and password/);
  expect(await start({ authorityPem: undefined })).toMatch(/^78: .*"authorityPem".*ca\.pem/);
  expect(await start({ serverName: 'other.test' })).toMatch(/^78: .*"serverName": "mysql.test"/);
  expect(await start({ url: `${server().url}x` })).toMatch(/^78: .*CREATE DATABASE `piclx`/);
  expect(await start({ url: `${server().url}_ci` })).toMatch(/^78: .*ALTER DATABASE `picl_ci`/);
  expect(await start({ url: `mysql://127.0.0.1:${port}/picl` })).toMatch(/^75: .*ECONNREFUSED.*host and port/);
  expect(await start()).toBe('started');
});

test.each([
  ['expired', 'password expire'],
  ['locked', 'account lock'],
])('exits with 78 and a fix that works if the login is %s', async (username, option) => {
  await run(`create user ${username} identified by '...' ${option}`);
  await run(`grant select on picl.* to ${username}`);
  const reader = { username, password: '...' };
  const [, fix = ''] = /^78: .*Run: (.*)/.exec(await start({ reader })) ?? [];
  await run(fix);
  expect(await start({ reader })).toBe('started');
});

test('exits with 78 for unknown users and a read-only server, and with 75 during maintenance', async () => {
  // The server picks a random authentication plugin for each unknown name.
  for (const username of 'abcdefgh') expect(await start({ username })).toMatch(/^78: .*Check the username/);
  await run('set global super_read_only = on');
  expect(await start().finally(() => run('set global read_only = off'))).toMatch(/^78: .*Connect to the primary/);
  await run('set global offline_mode = on');
  expect(await start(server().logins.dbwriter).finally(() => run('set global offline_mode = off'))).toMatch(
    /^75: .*maintenance/,
  );
});

test('the box and its services connect through a Unix socket', async () => {
  const { port } = await findPorts({ port: 0 });
  const socket = { url: `mysql://localhost:${port}/picl`, authorityPem: undefined, socketPath };
  expect(await start({ ...socket, socketPath: 'missing.sock' })).toMatch(/^75: .*Check socketPath/);
  expect(await start({ ...socket, serverName: 'other.test' })).toMatch(/^78: .*"authorityPem"/);
  expect(await start(socket)).toBe('started');
  const login = { MYSQL_URL: socket.url, MYSQL_ROLE_SECRET: `file:${box.folder}/mysql/webhead.json` };
  const settings = { ...server().settings('webhead'), ...login, MYSQL_REQUEST_MS_MAX: 60_000 };
  await (await connectMysql(settings, { readOnly: true })).close();
  expect(await command('backup', join(root, 'backup.tar.gz'), '--data', box.folder)).toMatchObject({ code: 0 });
});

async function createDatabase(name: string) {
  await run(`create database picl_${name} collate utf8mb4_0900_bin`);
  const url = `${server().url}_${name}`;
  const { database, close } = connectAsOperator(url, server().logins.operator);
  return { url, database, [Symbol.asyncDispose]: close };
}

test('rejects an import that stopped after any table or row, until it is complete', async () => {
  await start();
  for (const uid of [1, 2]) await addUser(uid);
  await run("insert into nodes values (1, 1, 'https://node.example', 10, 2, 100, 0, 0)");
  await run('update counters set value = 2');
  await using copy = await createDatabase('copy');
  const { url, database } = copy;
  const dump: string[] = [];
  for (const table of ((await run('show tables')).rows as object[]).flatMap(Object.values).sort()) {
    dump.push(`create table picl_copy.${table} like ${table}`);
    for (const offset of (await run(`select 1 from ${table}`)).rows.keys())
      dump.push(`insert into picl_copy.${table} select * from ${table} order by 1 limit ${offset}, 1`);
  }
  for (const statement of dump.slice(0, -1)) {
    await run(statement);
    expect([statement, await start({ url })]).toEqual([statement, expect.stringMatching(/^78: .* is incomplete/)]);
    for (const check of [migrateMysql, assertMysqlSchema])
      await expect(check(database)).rejects.toThrow('is incomplete');
  }
  await run(String(dump.at(-1)));
  expect(await start({ url })).toBe('started');
  // A move or restore raises the counter.
  await run('update picl_copy.counters set value = 1000');
  expect(await start({ url })).toBe('started');
  for (const table of ['nodes', 'users']) await run(`delete from picl_copy.${table}`);
  expect(await start({ url })).toMatch(/^78: .*lacks the users of this folder's Sync data/);
  await run('alter table picl_copy.accounts drop column sealedSecurity');
  await expect(command('backup', join(root, 'backup.tar.gz'), '--data', box.folder)).rejects.toThrow(
    'lacks column accounts.sealedSecurity',
  );
});

test.each([
  ['webhead', 'sessions'],
  ['tokenserver', 'users'],
  ['dbwriter', 'events'],
] as const)('a %s rejects a database without %s', async (role, table) => {
  await run(`rename table ${table} to hidden`);
  const connecting = connectMysql({ ...server().settings(role), MYSQL_REQUEST_MS_MAX: 60_000 }, { readOnly: true });
  await expect(connecting.finally(() => run(`rename table hidden to ${table}`))).rejects.toThrow(
    `lacks table ${table}.`,
  );
});

test('a first migration stays pending wherever it is interrupted', async () => {
  await using first = await createDatabase('first');
  for (const statement of STATEMENTS) {
    await sql.raw(statement).execute(first.database);
    expect(await pendingMysqlMigrations(first.database)).toContain('0001-schema');
  }
  expect(await start({ url: first.url })).toBe('started');
});

test('--backups precedes a migration with a backup, and says that it lacks the accounts', async () => {
  await start();
  await addUser(1);
  await run("insert into nodes values (1, 1, 'https://node.example', 10, 1, 100, 0, 0)");
  await run('update counters set value = 1');
  await run('alter table accounts drop column sealedSecurity');
  await run("delete from migrations where name = '0002-security'");
  const parameters = ['--mysql', connectionFile(), '--backups', join(root, 'backups')];
  const running = await startBox({ dataFolder: box.folder, parameters });
  await running.stop({ keepData: true });
  expect(running.logs()).toMatch(
    /MySQL 0002-security.*-before-migration.*have no accounts.*migrated the MySQL schema/s,
  );
});

test('a release bundle moves the accounts to MySQL and back, and exits with 78 for a rejected login', async () => {
  copyFileSync(join(root, 'accounts.sqlite'), join(box.folder, 'accounts.sqlite'));
  box.addSyncUser(1, accountOf(1).uid);
  const data = await openDataFolder(box.folder);
  await writeOperatorsFile(data, { accountsUrl: 'http://127.0.0.1:9000', certificateFile: undefined, dbwriterPort: 1 });
  data.unlock();
  await using target = await createDatabase('target');
  const { folder } = buildRelease({ root: process.cwd(), releases: join(process.cwd(), 'dist') });
  const move = (from: string, to: string) =>
    piclIdp(
      ['store', 'move', '--data', box.folder, '--from', from, '--to', to, '--overwrite'],
      {},
      join(folder, 'picl-idp.js'),
    );
  expect(await move('sqlite', `mysql:${connectionFile({ password: 'wrong' })}`)).toMatchObject({ code: 78 });
  const mysql = `mysql:${connectionFile({ url: target.url })}`;
  expect(await move('sqlite', mysql)).toMatchObject({ code: 0, stderr: expect.stringContaining('opening the target') });
  expect(await move(mysql, 'sqlite')).toMatchObject({ code: 0 });
  expect((await move('sqlite', 'env:prod')).stderr).toContain('use a checkout');
});

test('creates logins for webheads and token servers that cannot write', async () => {
  await start();
  for (const role of ['webhead', 'tokenserver']) {
    const login = JSON.parse(readFileSync(join(box.folder, `mysql/${role}.json`), 'utf8'));
    const { database, close } = connectAsOperator(server().url, login);
    await expect(database.deleteFrom('users').execute().finally(close)).rejects.toMatchObject({ errno: 1142 });
  }
});

test('requires a read-only reader if the login cannot create users', async () => {
  await run("create user owner identified by 'a', reader identified by 'b'");
  await run('grant all on picl.* to owner');
  await run('grant select on picl.* to reader');
  const owner = { username: 'owner', password: 'a' };
  expect(await start(owner)).toMatch(/^78: .*GRANT SELECT ON `picl`/);
  expect(await start({ ...owner, reader: owner })).toMatch(/^78: reader: owner can run DELETE/);
  expect(await start({ ...owner, reader: { username: 'reader', password: 'b' } })).toBe('started');
});

test('a used folder refuses SQLite, and an empty database even after its migration', async () => {
  expect([await start(), await start()]).toEqual(['started', 'started']);
  expect(await start({}, 'sqlite')).toMatch(/^78: .*accounts are in MySQL/);
  await run('create database picl_new collate utf8mb4_0900_bin');
  const other = { url: `${server().url}_new` };
  expect(await start(other)).toMatch(/^78: .*picl_new is empty/);
  const { stdout } = await runInProcess(
    [migrateCommand()],
    ['migrate', '--store', 'mysql', '--mysql', connectionFile(other)],
  );
  expect(stdout).toContain('ran 0001-schema');
  expect(await start(other)).toMatch(/^78: .*picl_new is empty/);
});

test.each([false, true])('refuses the database of another keyring (has accounts: %s)', async (hasAccounts) => {
  await start();
  if (hasAccounts) await addUser(1);
  writeFileSync(join(box.folder, 'secrets/sealing-keyring.json'), JSON.stringify(createKeyring()));
  expect(await start()).toMatch(/^78: .*does not open the accounts in mysql:/);
});

test('a restore skips the data of deleted users, and of uids that have another owner', async () => {
  await start();
  for (const uid of [1, 2, 3]) await addUser(uid);
  const file = join(root, 'backup.tar.gz');
  const fresh = join(root, 'fresh');
  expect((await command('backup', file, '--data', box.folder)).stdout).toContain('MySQL, which needs its own backup');
  expect((await command('backup', '--verify', file)).stdout).toContain('accounts: 3; Sync users: 3');
  await run("update users set email = replace(email, '@old.', '@new.')");
  await run('update users set nodeid = 0, replaced_at = 6 where uid = 2');
  await run(`update users set email = '${accountOf(4).uid}@new.example' where uid = 3`);
  expect((await command('restore', file, '--data', box.folder)).stdout).toContain('assigned to them: 2.');
  await expect(command('restore', file, '--data', fresh)).rejects.toThrow('pass --mysql FILE');
  expect(await command('restore', file, '--data', fresh, '--mysql', connectionFile())).toMatchObject({ code: 0 });
  expect([box.folder, fresh].map(usersWithRecords)).toEqual([[1], [1]]);
  box = stoppedBoxAt(fresh);
  expect(await start()).toBe('started');
  await emptyDatabase(server());
  await expect(command('restore', file, '--data', fresh)).rejects.toThrow('is empty: restore that database');
  expect(usersWithRecords(fresh)).toEqual([1]);
});

test('--user restores deleted data, but takes no account back', async () => {
  await start();
  await addUser(1);
  await run(`insert into nodes (id, service, node, available, current_load, capacity, downed, backoff)
    values (77, 1, 'https://storage.example', 1, 1, 9, 0, 0)`);
  await run('update users set nodeid = 77');
  {
    using records = openRecords(join(box.folder, 'records.sqlite'));
    saveCurrentAddress(records, 'https://storage.example');
  }
  const meta = { uid: 1, collection: 'meta' };
  box.withRecords((records) => records.write(meta, [record('global', '{"syncID":"a"}')]));
  const file = join(root, 'backup.tar.gz');
  await command('backup', file, '--data', box.folder);
  box.deleteSyncedData(1);
  const restore = () => command('restore', file, '--data', box.folder, '--user', accountOf(1).email, '--yes');
  await restore();
  expect(box.withRecords((records) => records.record(meta, 'global')?.payload)).toContain('syncID');
  await run('update accounts set keysChangedAt = 4000000000000');
  await expect(restore()).rejects.toThrow('no restore changes MySQL');
});

test('a restore keeps newer saved passwords with --keep-passwords', async () => {
  await start();
  await addUser(1);
  const upload = (collection: string, id: string, payload: string) =>
    box.withRecords((records) => records.write({ uid: 1, collection }, [record(id, payload)]));
  upload('meta', 'global', '{"syncID":"aaaaaaaaaaaa"}');
  upload('crypto', 'keys', 'sealed keys');
  upload('passwords', 'bank', 'old');
  const file = join(root, 'backup.tar.gz');
  await command('backup', file, '--data', box.folder);
  upload('passwords', 'bank', 'new');
  await command('restore', file, '--data', box.folder, '--keep-passwords');
  const passwords = { uid: 1, collection: 'passwords' };
  expect(box.withRecords((records) => records.record(passwords, 'bank')?.payload)).toBe('new');
});

test("a restore into another box's folder keeps neither its signing keys nor its Sync data", async () => {
  await start();
  await addUser(1);
  rmSync(join(box.folder, 'records.sqlite'));
  const file = join(root, 'backup.tar.gz');
  await command('backup', file, '--data', box.folder);
  const other = await makeStoppedBox(join(root, 'other'));
  rmSync(join(other.folder, 'accounts.sqlite'));
  other.withRecords((records) => records.write({ uid: 1, collection: 'tabs' }, [record('a', 'foreign')]));
  const signingKeys = () => readFileSync(join(other.folder, 'secrets/key-set.json'), 'utf8');
  const before = signingKeys();
  await command('restore', file, '--data', other.folder, '--mysql', connectionFile());
  expect([signingKeys() === before, usersWithRecords(other.folder)]).toEqual([false, []]);
});

test('a SQLite folder refuses an empty database, and its backup restores only Sync data after a move', async () => {
  copyFileSync(join(root, 'accounts.sqlite'), join(box.folder, 'accounts.sqlite'));
  expect(await start()).toMatch(/^78: .*is empty, but .*accounts\.sqlite/);
  await addUser(1);
  box.addSyncUser(1, accountOf(1).uid);
  const file = join(root, 'backup.tar.gz');
  const fresh = join(root, 'fresh');
  await command('backup', file, '--data', box.folder);
  expect(await command('restore', file, '--data', fresh, '--mysql', connectionFile())).toMatchObject({ code: 0 });
  expect([usersWithRecords(fresh), existsSync(join(fresh, 'accounts.sqlite'))]).toEqual([[1], false]);
});

test('seeding resumes, and tolerates a repeated batch', async () => {
  const { keyring } = await readKeyring(`file:${join(box.folder, 'secrets/sealing-keyring.json')}`);
  const target = createMysqlTarget(server().operator);
  const insert: SeedTarget['insert'] = (...args) => target.insert(...args).then(() => target.insert(...args));
  const accounts = seededAccounts(JSON.stringify({ x: 'ab'.repeat(20) }));
  for (const count of [5, 30])
    await seed({ ...target, insert }, { accounts, count, keyring, onProgress: () => undefined });
  expect((await run('select count(*) as count from devices')).rows).toEqual([{ count: 30 }]);
});
