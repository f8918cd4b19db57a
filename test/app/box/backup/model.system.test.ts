/** Random writes, kills, backups and restores, also killed halfway, checked against a model. Real SQLite files, and processes that really die. */

import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { decryptAccounts } from '../../../../app/box/backup/contents/accounts.ts';
import { openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { realPathOf } from '../../../../app/box/data-folder/layout.ts';
import { readKeyring } from '../../../../app/services/dbwriter/keyring.ts';
import type { Write } from '../../../support/cli/backup-writer.ts';
import { command } from '../../../support/cli/backups.ts';
import { makeStoppedBox, otherFileSystemFolder, testFolder } from '../../../support/cli/stopped-box.ts';
import { SEED } from '../../../support/seed.ts';
import { accountOf, CREATED_AT } from '../../storage/records.ts';

const ROUNDS = 5;
const TEST_MS = 300_000;
const KILLED_COMMAND = ['--import=./test/support/cli/backup-kill.ts', 'app/cli/picl-idp.ts'];

interface State {
  /** The generation of each live account, by user. */
  accounts: Record<number, number>;
  /** The users with a live session. */
  sessions: number[];
  /** Bookmarks by user and id. Deleting an account leaves them until the purge. */
  records: Record<number, Record<string, string>>;
}

interface Model extends State {
  /** The backups that the folder is at least as new as. */
  known: string[];
}

const signal = fc.constantFrom('SIGKILL', 'SIGKILL', 'SIGINT', 'SIGTERM');
const writes = fc.array(
  fc.record({ kind: fc.constantFrom('sign-up', 'password', 'delete', 'record', 'record'), pick: fc.nat(99) }),
  { minLength: 4, maxLength: 8 },
);
const round = fc.record({
  before: writes,
  after: writes,
  serviceSignal: signal,
  backupKill: fc.option(fc.tuple(signal, fc.constant('start'), fc.integer({ min: 1, max: 14 })), { freq: 2 }),
  restoreKill: fc.oneof(
    fc.tuple(signal, fc.constant('start'), fc.integer({ min: 1, max: 30 })),
    fc.tuple(signal, fc.constant('commit'), fc.integer({ min: 1, max: 10 })),
  ),
  loss: fc.constantFrom('none', 'none', 'none', 'keyring', 'accounts', 'records'),
  backup: fc.nat(99),
  user: fc.nat(99),
});
type Round = typeof round extends fc.Arbitrary<infer Value> ? Value : never;

let folder: Awaited<ReturnType<typeof testFolder>>;
let volume: typeof folder;
let data: string;
let model: Model;
let backups: { readonly file: string; readonly model: Model }[];
let counter: number;
beforeEach(async () => {
  folder = await testFolder();
  volume = await otherFileSystemFolder();
  data = join(folder.path, 'data');
  model = { accounts: {}, sessions: [], records: {}, known: [] };
  backups = [];
  counter = 0;
});
afterEach(() => Promise.all([folder.remove(), volume.remove()]));

function node(parameters: readonly string[], kill: readonly unknown[] = []) {
  const env = { ...process.env, KILL_AT: kill.join(':'), NODE_COMPILE_CACHE: '.cache/node' };
  const ran = spawnSync(process.execPath, parameters, { env, encoding: 'utf8' });
  expect(ran.stderr).toBe('');
  return ran;
}

/** Turns a random choice into a write that is valid now, and applies it to the model. */
function planWrite({ kind, pick }: Round['before'][number]): Write {
  const users = Object.keys(model.accounts).map(Number);
  const user = users[pick % users.length];
  counter += 1;
  if (kind === 'sign-up' || user === undefined) {
    model.accounts[counter] = 0;
    model.sessions.push(counter);
    model.records[counter] = {};
    return { kind: 'sign-up', user: counter };
  }
  if (kind === 'record') {
    const id = `id${pick % 3}`;
    const payload = `payload ${counter}`;
    model.records[user] = { ...model.records[user], [id]: payload };
    return { kind, user, id, payload };
  }
  const generation = model.accounts[user] ?? 0;
  if (kind === 'delete') delete model.accounts[user];
  else model.accounts[user] = generation + 1;
  model.sessions = model.sessions.filter((one) => one !== user);
  return { kind, user, generation };
}

function writeAndDie(choices: Round['before'], by: string): void {
  const planned = JSON.stringify(choices.map(planWrite));
  expect(node(['test/support/cli/backup-writer.ts', data, by, planned]).signal).toBe(by);
}

/** Read-only connections never checkpoint, so the write-ahead logs stay as the kill left them. */
function rows(name: string, query: string) {
  const database = new DatabaseSync(join(data, name), { readOnly: true });
  try {
    return database.prepare(query).all();
  } finally {
    database.close();
  }
}

/** Opens the folder as the next start does, and compares it with the model. */
async function expectModel(): Promise<void> {
  const { unlock, secrets, sqliteFile } = await openDataFolder(data);
  unlock();
  const userOf = (uid: unknown) => Number.parseInt(String(uid).slice(-8), 16);
  const accounts = rows('accounts.sqlite', 'SELECT uid, generation FROM accounts WHERE deadAt IS NULL');
  const sessions = rows('accounts.sqlite', 'SELECT uid FROM sessions WHERE deadAt IS NULL ORDER BY uid');
  const records: State['records'] = {};
  const query = 'SELECT uid, name, id, payload FROM collections JOIN records ON collection = number';
  for (const { uid, name, id, payload } of rows('records.sqlite', query))
    records[Number(uid)] = { ...records[Number(uid)], ...(name === 'meta' ? {} : { [String(id)]: String(payload) }) };
  expect({
    accounts: Object.fromEntries(accounts.map(({ uid, generation }) => [userOf(uid), Number(generation) - CREATED_AT])),
    sessions: sessions.map(({ uid }) => userOf(uid)),
    records,
  }).toEqual({ accounts: model.accounts, sessions: model.sessions, records: model.records });
  expect(decryptAccounts(sqliteFile, (await readKeyring(secrets.sealingKeyring)).keyring).damaged).toBe(0);
  expect(
    [...readdirSync(data), ...readdirSync(volume.path)].filter((name) => /^restore|restoring$/.test(name)),
  ).toEqual([]);
}

async function backUp({ backupKill }: Round): Promise<void> {
  const file = join(folder.path, `${backups.length}.tar.gz`);
  if (backupKill !== null) node([...KILLED_COMMAND, 'backup', file, '--data', data], backupKill);
  // A file that exists is complete, however the command ended.
  if (!existsSync(file)) await command('backup', file, '--data', data);
  await command('backup', '--verify', file);
  model.known.push(file);
  backups.push({ file, model: JSON.parse(JSON.stringify(model)) });
}

/** Takes back one user of the newest backup whose account stays. */
async function restoreUser({ restoreKill, user: pick }: Round): Promise<void> {
  const { file, model: old } = backups.at(-1) ?? { file: '', model };
  const users = Object.keys(old.accounts)
    .map(Number)
    .filter((one) => one in old.records && one in model.accounts);
  const user = users[pick % users.length];
  if (user === undefined) return;
  const { uid } = accountOf(user);
  const parameters = ['restore', file, '--data', data, '--user', uid, '--yes'];
  const { status } = node([...KILLED_COMMAND, ...parameters], restoreKill);
  if (status !== 0 && restoreKill[1] === 'start') {
    await expectModel();
    await command(...parameters);
  }
  model.records[user] = { ...old.records[user] };
}

async function restore({ restoreKill, loss, backup }: Round): Promise<void> {
  const { file, model: old } = backups[backup % backups.length] ?? { file: '', model };
  if (loss === 'keyring') rmSync(join(data, 'secrets/sealing-keyring.json'));
  // Its write-ahead log stays behind.
  if (loss === 'accounts' || loss === 'records') rmSync(realPathOf(join(data, `${loss}.sqlite`)));
  const { status } = node([...KILLED_COMMAND, 'restore', file, '--data', data], restoreKill);
  if (status !== 0 && restoreKill[1] === 'start') {
    if (loss === 'none') await expectModel();
    await command('restore', file, '--data', data);
  }
  const { accounts, records, known } = JSON.parse(JSON.stringify(old)) as Model;
  if (loss === 'accounts' || !model.known.includes(file)) model = { accounts, sessions: [], records, known };
  else model.records = loss === 'records' ? records : { ...model.records, ...records };
}

test.each([
  ['plain files', SEED, false],
  ['databases and secrets that are links to another file system', SEED + 1, true],
])(
  'a folder with %s matches the model after every kill, backup and restore',
  async (_layout, seed, isLinked) => {
    (await makeStoppedBox(data)).addNode();
    for (const name of isLinked ? ['accounts.sqlite', 'records.sqlite', 'secrets'] : []) {
      cpSync(join(data, name), join(volume.path, name), { recursive: true });
      rmSync(join(data, name), { recursive: true });
      symlinkSync(join(volume.path, name), join(data, name));
    }
    for (const one of await fc.sample(fc.noBias(round), { seed, numRuns: ROUNDS })) {
      writeAndDie(one.before, one.serviceSignal);
      await backUp(one);
      writeAndDie(one.after, one.serviceSignal);
      await expectModel();
      await restoreUser(one);
      await expectModel();
      await restore(one);
      await expectModel();
    }
  },
  TEST_MS,
);
