/**
 * Random syncs, password resets, deletions and restores. What the printed plan says of each person must equal what
 * their device can then decrypt. The test knows none of the restore's rules.
 */

import { createCipheriv, createDecipheriv, createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { command, GLOBAL, readPlan, record } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { SEED } from '../../../support/seed.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { accountOf } from '../../storage/records.ts';

const ROUNDS = 12;
const PEOPLE = [1, 2, 3, 4, 5, 6];
const START_MS = 1_800_000_000_000;
const IV = Buffer.alloc(16);

const actions = fc.array(
  fc.record({
    person: fc.constantFrom(...PEOPLE),
    kind: fc.constantFrom('sync', 'sync', 'sync', 'sync', 'reset', 'reset', 'delete data', 'delete account'),
    /** Whether the token server has handled a deleted account before the next step. */
    isPurged: fc.boolean(),
  }),
  { minLength: 5, maxLength: 12 },
);
const round = fc.record({ before: actions, after: actions, losesAccounts: fc.constantFrom(false, false, true) });
type Action = (typeof actions extends fc.Arbitrary<infer Value> ? Value : never)[number];

let box: StoppedBox;
let step: number;
const now = () => START_MS + step * 1000;
const addressOf = (person: number) => accountOf(person).email;

/** Signs in as a device does. A reset replaces the key, and the key selects the storage. */
function signIn(person: number) {
  const [row] = box.rows(`SELECT * FROM accounts WHERE email = '${addressOf(person)}' AND deadAt IS NULL`);
  if (row === undefined) return undefined;
  const account = accountOf(person, { uid: String(row['uid']), generation: Number(row['generation']) });
  const key = createHash('sha256').update(`${account.uid} ${row['keysChangedAt']}`).digest();
  const clientState = createHash('md5').update(key).digest('hex');
  const isOwner = `email = '${account.uid}@accounts.example'`;
  const [user] = box.rows(
    `SELECT uid FROM users WHERE ${isOwner} AND replaced_at IS NULL AND client_state = '${clientState}'`,
  );
  return { account, key, clientState, isOwner, keysChangedAt: row['keysChangedAt'], uid: user && Number(user['uid']) };
}
type Device = NonNullable<ReturnType<typeof signIn>>;

function decrypt(person: number): string | undefined {
  const device = signIn(person);
  if (device?.uid === undefined) return undefined;
  const target = { uid: device.uid, collection: 'bookmarks' };
  const payload = box.withRecords((records) => records.record(target, 'a')?.payload);
  if (payload === undefined) return undefined;
  const decipher = createDecipheriv('aes-256-cbc', device.key, IV);
  return decipher.update(payload, 'hex', 'utf8') + decipher.final('utf8');
}

function assignStorage({ account, clientState, keysChangedAt, isOwner }: Device): number {
  box.rows(`UPDATE users SET replaced_at = ${now()} WHERE ${isOwner} AND replaced_at IS NULL`);
  const [{ uid } = {}] =
    box.rows(`INSERT INTO users (service, email, generation, client_state, keys_changed_at, created_at, nodeid)
    VALUES (1, '${account.uid}@accounts.example', 1, '${clientState}', ${keysChangedAt}, ${now()}, 1) RETURNING uid`);
  using database = new DatabaseSync(join(box.folder, 'records.sqlite'));
  database.prepare('INSERT INTO owners VALUES (?, ?)').run(Number(uid), account.uid);
  return Number(uid);
}

function sync(device: Device): void {
  const uid = device.uid ?? assignStorage(device);
  const cipher = createCipheriv('aes-256-cbc', device.key, IV);
  const payload = cipher.update(`step ${step}`, 'utf8', 'hex') + cipher.final('hex');
  box.withRecords((records) => {
    records.write({ uid, collection: 'meta' }, [record('global', JSON.stringify(GLOBAL))]);
    records.write({ uid, collection: 'bookmarks' }, [record('a', payload)]);
  });
}

async function act({ person, kind, isPurged }: Action): Promise<void> {
  step += 1;
  const time = { generation: now(), keysChangedAt: now() };
  if (signIn(person) === undefined)
    await box.addAccount(accountOf(person, { ...time, createdAt: now(), uid: accountOf(step).uid }));
  step += 1;
  const device = signIn(person) as Device;
  const { account } = device;
  if (kind === 'sync') sync(device);
  else if (kind === 'reset') {
    const sealed = await box.seal({ ...account, generation: now(), keysChangedAt: now() });
    const { generation, keysChangedAt, authSalt, verifierVersion, sealedSecrets } = sealed;
    const password = { generation, keysChangedAt, authSalt, verifierVersion, sealedSecrets };
    await box.withAccounts((store) =>
      store.setPassword(account, { seenGeneration: account.generation, password, events: [] }),
    );
  } else if (kind === 'delete account') {
    await box.withAccounts((store) =>
      store.deleteAccount(account, { deadAt: now(), onlyUnverified: false, events: [] }),
    );
    const purge = `UPDATE users SET replaced_at = ${now()}, nodeid = 0 WHERE ${device.isOwner} RETURNING uid`;
    for (const { uid } of isPurged ? box.rows(purge) : []) box.deleteSyncedData(Number(uid));
  } else if (device.uid !== undefined) box.deleteSyncedData(device.uid);
}

/** What a reader of the plan expects, and whether it warns of data that stays in the backup or is lost. */
function promised(stdout: string, person: number, data: Record<'backup' | 'present', string | undefined>) {
  const textOf = (list: ReturnType<typeof readPlan>) =>
    list.flatMap(({ verdict, details }) => [verdict, ...details]).join('; ');
  // An account that does not have the address after the restore is named with its uid too.
  const accounts = readPlan(stdout).filter(({ name }) => name.split(' ')[0] === addressOf(person));
  const entries = accounts.filter(({ name }) => name === addressOf(person));
  const text = textOf(entries);
  const source =
    (text.includes('comes from the backup') && 'backup') || (/present Sync data stays/i.test(text) && 'present');
  return {
    isNamedOnce: new Set(accounts.map(({ name }) => name)).size === accounts.length,
    decrypts: source ? (data[source] ?? 'the promised data does not exist') : undefined,
    isBackupExplained: data.backup === undefined || /comes from the backup|NOT restored|LOST/.test(textOf(accounts)),
    isPresentExplained: data.present === undefined || /comes from the backup|stays|LOST/.test(textOf(accounts)),
  };
}

test.each([SEED, SEED + 1, SEED + 2])(
  'the plan says what each device can decrypt (seed %i)',
  async (seed) => {
    const verdicts = new Set<string>();
    using _clock = jest.spyOn(Date, 'now').mockImplementation(now);
    const rounds = await fc.sample(fc.noBias(round), { seed, numRuns: ROUNDS });
    for (const { before, after, losesAccounts } of rounds) {
      const root = tempDir(memoryTmpdir());
      step = 100;
      box = await makeStoppedBox(join(root, 'data'));
      box.withRecords(() => undefined);
      for (const action of before) await act(action);
      const inBackup = PEOPLE.map(decrypt);
      const archive = join(root, 'backup.tar.gz');
      await command('backup', archive, '--data', box.folder);
      for (const action of after) await act(action);
      const present = PEOPLE.map(decrypt);
      // Without the present accounts, nothing tells the address of a later one.
      const hasLaterAccount = PEOPLE.map(
        (person) =>
          Number(box.rows(`SELECT createdAt FROM accounts WHERE email = '${addressOf(person)}'`)[0]?.['createdAt']) >
          START_MS + (100 + 2 * before.length) * 1000,
      );
      if (losesAccounts) rmSync(join(box.folder, 'accounts.sqlite'));

      const { stdout } = await command('restore', archive, '--data', box.folder);
      for (const [index, person] of PEOPLE.entries()) {
        const data = {
          backup: inBackup[index],
          present: losesAccounts && hasLaterAccount[index] ? undefined : present[index],
        };
        expect({ person, stdout, ...promised(stdout, person, data) }).toEqual({
          person,
          stdout,
          isNamedOnce: true,
          decrypts: decrypt(person),
          isBackupExplained: true,
          isPresentExplained: true,
        });
      }
      for (const { verdict } of readPlan(stdout)) verdicts.add(verdict);
    }
    expect([...verdicts].join()).toMatch(/locked by an earlier password/);
  },
  120_000,
);

/** Everything that the folder stores of the other accounts. */
function readOthers(uid: string) {
  using database = new DatabaseSync(join(box.folder, 'records.sqlite'));
  const records = database.prepare(`SELECT * FROM owners LEFT JOIN users USING (uid) LEFT JOIN collections USING (uid)
    LEFT JOIN records ON collection = number WHERE owner <> ? ORDER BY uid, name, id`);
  const accounts = box.rows(`SELECT * FROM accounts WHERE uid <> '${uid}'`);
  return [records.all(uid), accounts, box.rows(`SELECT * FROM users WHERE email NOT LIKE '${uid}%'`)];
}

test.each([SEED, SEED + 1])(
  '--user gives each person the data of the backup, and changes nobody else (seed %i)',
  async (seed) => {
    const outcomes = new Set<string>();
    using _clock = jest.spyOn(Date, 'now').mockImplementation(now);
    for (const { before, after } of await fc.sample(fc.noBias(round), { seed, numRuns: ROUNDS / 2 })) {
      const root = tempDir(memoryTmpdir());
      step = 100;
      box = await makeStoppedBox(join(root, 'data'));
      box.addNode();
      for (const action of before) await act(action);
      const inBackup = PEOPLE.map((person) => ({ person, data: decrypt(person), uid: signIn(person)?.account.uid }));
      const archive = join(root, 'backup.tar.gz');
      await command('backup', archive, '--data', box.folder);
      for (const action of after) await act(action);
      for (const { person, data, uid = '' } of inBackup.filter((one) => one.data !== undefined)) {
        step += 1;
        const restore = () =>
          command('restore', archive, '--data', box.folder, '--user', addressOf(person), '--yes', '--json');
        if ((signIn(person)?.account.uid ?? uid) !== uid) {
          await expect(restore()).rejects.toThrow("change that account's address or delete it");
          await act({ person, kind: 'delete account', isPurged: false });
        }
        const others = readOthers(uid);
        outcomes.add(JSON.parse((await restore()).stdout).account);
        expect([decrypt(person), readOthers(uid)]).toEqual([data, others]);
      }
    }
    expect([...outcomes]).toContain('kept');
    expect(outcomes.size).toBeGreaterThan(1);
  },
  120_000,
);
