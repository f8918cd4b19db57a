/**
 * Random uploads, deletions, backups and restores. Both the printed plan and the result must equal a simple model, and
 * keep invariants that do not depend on the rules.
 */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { createSqliteStore } from '../../../../app/services/syncstorage/sqlite/store.ts';
import type { StorageWriter } from '../../../../app/services/syncstorage/sqlite/writer.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { command, readPlan, record } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { SEED } from '../../../support/seed.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { WRONG_SIZES } from '../../services/syncstorage/support/storage-service.ts';

const ROUNDS = 14;
const START_MS = 1_800_000_000_000;
/** The plan names ten users of a group. */
const USERS_MAX = 10;
const META = {
  unfinished: { syncID: 'id' },
  unfinishedOff: { syncID: 'id', declined: ['passwords'] },
  on: { syncID: 'id', engines: { passwords: {} }, declined: [] },
  off: { syncID: 'id', engines: {}, declined: ['passwords'] },
};

/** Every payload is the number of the step that wrote it. */
interface Storage {
  meta?: keyof typeof META | undefined;
  /** The step that wrote `meta`. */
  chosenAt?: number;
  keys?: number;
  bookmark?: number;
  passwords: Record<string, number>;
}

interface User {
  storage: Storage;
  /** The replaced passwords and keys. */
  history: number[];
  /** The step of the last "Delete synced data". */
  deletedAt: number;
  /** The step of the last write, or of the restore that renewed the storage. */
  modified: number;
}

interface Model {
  step: number;
  /** The uids that have an account. */
  assigned: number[];
  users: Record<number, User>;
  /** The files of the backups that the folder lists. */
  listed: string[];
  backups: { readonly file: string; readonly model: Model }[];
}

const ACTIONS = ['join', 'start', 'finish', 'password', 'bookmark', 'off', 'wipe', 'delete', 'leave'] as const;
const actions = fc.array(
  fc.record({
    kind: fc.constantFrom(
      ...ACTIONS,
      'join',
      'start',
      'finish',
      'finish',
      'password',
      'password',
      'password',
      'password',
    ),
    pick: fc.nat(999),
  }),
  { minLength: 8, maxLength: 16 },
);
const round = fc.record({
  before: actions,
  after: actions,
  backup: fc.nat(2),
  keepsPasswords: fc.boolean(),
  loss: fc.constantFrom('none', 'none', 'none', 'none', 'damage', 'records', 'accounts'),
});
type Round = typeof round extends fc.Arbitrary<infer Value> ? Value : never;

const newUser = (): User => ({ storage: { passwords: {} }, history: [], deletedAt: 0, modified: 0 });
const hasData = ({ meta }: Storage) => meta !== undefined;

interface Actor {
  readonly uid: number;
  readonly user: User;
  readonly step: number;
  readonly database: DatabaseSync;
  readonly writer: StorageWriter;
}

/** Runs a device's action on the real store and on the model. A device that finds no data starts afresh. */
function actAsDevice({ uid, user, step, database, writer }: Actor, { kind, pick }: Round['before'][number]): void {
  const write = (collection: string, id: string, payload: unknown) =>
    writer.write({ uid, collection }, [record(id, JSON.stringify(payload))]);
  const setMeta = (meta: keyof typeof META) => {
    write('meta', 'global', META[meta]);
    database.exec(`DELETE FROM leases WHERE uid = ${uid}`);
    if (meta === 'unfinished') database.exec(`INSERT INTO leases VALUES (${uid}, '{}')`);
    Object.assign(user.storage, { meta, chosenAt: step });
  };
  const addVersions = (...payloads: (number | undefined)[]) =>
    user.history.push(...payloads.filter((payload) => payload !== undefined));
  const { passwords, keys, meta } = user.storage;
  user.modified = step;

  if (kind === 'wipe' || kind === 'start' || meta === undefined) {
    writer.deleteCollections(uid);
    addVersions(...Object.values(passwords), keys);
    user.storage = { passwords: {} };
    if (kind === 'wipe') return;
    setMeta(pick % 3 === 0 ? 'unfinished' : 'on');
    write('crypto', 'keys', step);
    user.storage.keys = step;
  } else if (kind === 'off') {
    writer.deleteCollections(uid, 'passwords');
    addVersions(...Object.values(passwords));
    user.storage.passwords = {};
    setMeta('off');
  } else if (kind === 'finish') setMeta('on');
  else if (kind === 'password' && meta !== 'off') {
    const id = `id${pick % 3}`;
    write('passwords', id, step);
    addVersions(passwords[id]);
    passwords[id] = step;
  } else {
    write('bookmarks', 'a', step);
    user.storage.bookmark = step;
  }
}

/** @returns undefined if all users have left */
function pickUser(box: StoppedBox, model: Model, { kind, pick }: Round['before'][number]): number | undefined {
  const wantsNewUser = kind === 'join' || model.assigned.length === 0;
  if (!wantsNewUser || Object.keys(model.users).length >= USERS_MAX)
    return model.assigned[pick % model.assigned.length];
  box.addSyncUser(model.step, `user${model.step}`);
  model.assigned.push(model.step);
  return model.step;
}

async function act(box: StoppedBox, model: Model, choices: Round['before']): Promise<void> {
  const database = openRecords(join(box.folder, 'records.sqlite'));
  const options = { address: 'a', quotaBytes: undefined, passwordHistoryDays: 30, now: () => Date.now() / 10 };
  const { writer, admin } = createSqliteStore(database, options);
  for (const choice of choices) {
    const step = ++model.step;
    const uid = pickUser(box, model, choice);
    if (uid === undefined) continue;
    const user = model.users[uid] ?? newUser();
    model.users[uid] = user;
    database.prepare('INSERT OR IGNORE INTO owners VALUES (?, ?)').run(uid, `user${uid}`);
    if (choice.kind === 'delete') {
      await admin.deleteData(uid, { isByUser: true });
      model.users[uid] = { ...newUser(), deletedAt: step, modified: step };
    } else if (choice.kind === 'leave' && choice.pick % 3 === 0) {
      await admin.deleteData(uid);
      box.rows(`UPDATE users SET nodeid = 0 WHERE uid = ${uid}`);
      model.users[uid] = { ...newUser(), deletedAt: user.deletedAt };
      model.assigned = model.assigned.filter((other) => other !== uid);
    } else actAsDevice({ uid, user, step, database, writer }, choice);
  }
  await admin.close();
}

/** Changes the model as a restore should. @returns the uids under each line of the plan */
function restoreModel(
  model: Model,
  { file, model: backup }: Model['backups'][number],
  one: Round,
): Record<string, number[]> {
  const plan: Record<string, number[]> = {};
  const note = (line: string, uid: number) => Object.assign(plan, { [line]: [...(plan[line] ?? []), uid] });
  const isListed = model.listed.includes(file);
  if (one.loss === 'accounts' || !isListed)
    Object.assign(model, { assigned: [...backup.assigned], listed: [...backup.listed] });
  for (const uid of Object.keys({ ...backup.users, ...model.users }).map(Number)) {
    const old = structuredClone(backup.users[uid] ?? newUser());
    const user = (one.loss === 'records' ? undefined : model.users[uid]) ?? { ...newUser(), deletedAt: old.deletedAt };
    model.users[uid] = user;
    if (one.loss === 'damage') {
      user.history = [];
      delete user.storage.bookmark;
    }
    const presentKeys = user.storage.keys;
    const lines = isListed ? [] : forgetUncompared(user, old);
    user.deletedAt = Math.max(user.deletedAt, old.deletedAt);
    if (model.assigned.includes(uid))
      lines.push(...restoreUser(user, old.storage, { ...one, backupStep: backup.step, isListed, step: model.step }));
    else lines.push(...dropUser(user, old.storage));
    addReplacedKeys(user, presentKeys);
    for (const line of lines) note(line, uid);
  }
  return plan;
}

/** Over an unlisted backup, only what is later than the backup's storage stays, and an erasure that only the backup knows counts. */
function forgetUncompared(user: User, old: User): string[] {
  const later = Object.entries(user.storage.passwords).filter(([, step]) => step > old.modified);
  user.storage = hasData(old.storage) ? { ...user.storage, passwords: Object.fromEntries(later) } : { passwords: {} };
  if (old.deletedAt <= user.deletedAt || user.history.length === 0) return [];
  user.history = [];
  return ['present password history is LOST'];
}

function addReplacedKeys({ storage, history }: User, keys: number | undefined): void {
  if (keys !== undefined && keys !== storage.keys && history.length > 0) history.push(keys);
}

function dropUser(user: User, old: Storage): string[] {
  const lines = user.history.length > 0 ? ['present password history is LOST'] : [];
  if (hasData(user.storage) || hasData(old))
    lines.push('Sync data is LOST, because no account uses it after the restore');
  Object.assign(user, { storage: { passwords: {} }, history: [] });
  return lines;
}

interface RestoreOptions extends Round {
  readonly backupStep: number;
  readonly isListed: boolean;
  readonly step: number;
}

function restoreUser(user: User, old: Storage, options: RestoreOptions): string[] {
  const present = user.storage;
  const lines = user.history.length > 0 ? ['present password history stays'] : [];
  const what = options.loss === 'damage' ? 'Only the present saved passwords stay' : 'Present Sync data stays';
  const stays = (reason: string) => [...lines, `${what}, because ${reason}`];
  if (!hasData(old)) return hasData(present) ? stays('the backup has none') : lines;
  if (user.deletedAt > options.backupStep)
    return [
      ...lines,
      'NOT restored, because the user chose "Delete synced data" or deleted the account after the backup',
      ...(hasData(present) ? [what.charAt(0).toLowerCase() + what.slice(1)] : []),
    ];
  if (options.isListed && old.meta === 'unfinished' && hasData(present))
    return stays('the backup caught the first sync unfinished');
  Object.assign(user, { storage: old, modified: options.step });
  return [...lines, 'Sync data comes from the backup', ...mergePasswords(old, present, options)];
}

/** @returns whether a later choice has turned passwords off */
function repeatChoice(restored: Storage, { meta, chosenAt = 0 }: Storage): boolean {
  if (chosenAt <= (restored.chosenAt ?? 0)) return false;
  restored.chosenAt = chosenAt;
  if (meta === 'on' && restored.meta === 'off') restored.meta = 'on';
  if (meta !== 'off' || restored.meta === 'off' || restored.meta === 'unfinishedOff') return false;
  Object.assign(restored, { meta: restored.meta === 'on' ? 'off' : 'unfinishedOff', passwords: {} });
  return true;
}

function mergePasswords(restored: Storage, present: Storage, { keepsPasswords }: Round): string[] {
  if (repeatChoice(restored, present))
    return ['data types that the user has turned off stay off and are NOT restored (passwords)'];
  const newer = Object.entries(present.passwords).filter(([id, step]) => step > (restored.passwords[id] ?? 0));
  if (newer.length === 0) return [];
  if (present.keys !== restored.keys)
    return ["newer saved passwords are LOST, because the backup's Sync keys do not decrypt them"];
  if (!keepsPasswords) return ['newer saved passwords are LOST, and deleted ones come back'];
  Object.assign(restored.passwords, Object.fromEntries(newer));
  return ['newer saved passwords stay'];
}

function parsePlan(stdout: string): Record<string, number[]> {
  const plan: Record<string, number[]> = {};
  for (const { name, verdict, details } of readPlan(stdout))
    for (const line of verdict === 'No Sync data' ? details : [verdict, ...details])
      plan[line] = [...(plan[line] ?? []), Number(/\d+$/.exec(name))].sort((one, other) => one - other);
  return plan;
}

function toStorage(rows: readonly Record<string, unknown>[]): Storage {
  const storage: Storage = { passwords: {} };
  for (const { name, id, payload } of rows) {
    const value = JSON.parse(String(payload));
    if (name === 'passwords') storage.passwords[String(id)] = value;
    else if (name !== 'meta') storage[name === 'crypto' ? 'keys' : 'bookmark'] = value;
    else {
      const states = Object.keys(META) as (keyof typeof META)[];
      const text = JSON.stringify({ syncID: 'id', engines: value.engines, declined: value.declined });
      storage.meta = states.find((state) => JSON.stringify(META[state]) === text);
    }
  }
  return storage;
}

function expectModel(box: StoppedBox, model: Model): void {
  using database = new DatabaseSync(join(box.folder, 'records.sqlite'));
  const selectRecords = database.prepare(
    'SELECT name, id, payload FROM collections JOIN records ON collection = number WHERE uid = ?',
  );
  const selectVersions = database.prepare(
    'SELECT payload FROM passwordHistories JOIN passwordVersions ON history = number WHERE uid = ?',
  );
  for (const [uid, expected] of Object.entries(model.users)) {
    const storage = toStorage(selectRecords.all(uid));
    const history = selectVersions.all(uid).map(({ payload }) => Number(payload));
    const { chosenAt, ...expectedStorage } = expected.storage;
    expect({ uid, storage, history: history.sort() }).toEqual({
      uid,
      storage: expectedStorage,
      history: expected.history.toSorted(),
    });
  }
  expect(database.prepare(WRONG_SIZES).all()).toEqual([]);
}

/** A saved password, a version, keys or a deletion, and the step that made it. */
interface Secret {
  readonly uid: number;
  readonly kind: 'passwords' | 'version' | 'crypto' | 'bookmarks' | 'deletion';
  readonly id: string;
  readonly step: number;
}

function readSecrets(box: StoppedBox): readonly Secret[] {
  const file = join(box.folder, 'records.sqlite');
  if (!existsSync(file)) return [];
  using database = new DatabaseSync(file);
  const select = database.prepare(`SELECT uid, name AS kind, id, payload + 0 AS step
    FROM collections JOIN records ON collection = number WHERE name <> 'meta'
    UNION ALL SELECT uid, 'version', id, payload + 0 FROM passwordHistories JOIN passwordVersions ON history = number WHERE uid
    UNION ALL SELECT uid, 'version', id, payload + 0 FROM passwordHistories JOIN passwordHistoryWipes AS wipe
      ON history = passwordHistories.number JOIN records ON collection = wipe.number WHERE uid
    UNION ALL SELECT uid, 'deletion', '', (deletedAt * 10 - ${START_MS}) / 1000 FROM dataDeletions WHERE deletedAt`);
  return select.all() as unknown as Secret[];
}

function expectInvariants({
  before,
  after,
  stdout,
}: Record<'before' | 'after', readonly Secret[]> & { stdout: string }): void {
  const groups = Object.entries(parsePlan(stdout));
  const isMarked = (uid: number, loss: RegExp) => groups.some(([line, uids]) => loss.test(line) && uids.includes(uid));
  const has = (list: readonly Secret[], uid: number, matches: (other: Secret) => boolean) =>
    list.some((other) => other.uid === uid && matches(other));
  const isAnnounced = ({ uid, kind }: Secret) =>
    kind === 'version'
      ? isMarked(uid, /history is LOST/) || stdout.includes('any password history are LOST')
      : isMarked(uid, /(passwords are|Sync data is) LOST/) || stdout.includes('saved passwords are LOST, unless');
  // A later write of the same login is no loss.
  const remains = ({ uid, kind, id, step }: Secret) =>
    has(
      after,
      uid,
      (other) =>
        other.kind === kind && other.id === id && (kind === 'version' ? other.step === step : other.step >= step),
    );
  const lost = before.filter((one) => ['passwords', 'version', 'deletion'].includes(one.kind) && !remains(one));
  const wasDeleted = ({ uid, step }: Secret) =>
    has(before, uid, (other) => other.kind === 'deletion' && other.step > step);
  const wasErased = ({ uid, kind, step }: Secret) =>
    kind === 'version' &&
    !has(before, uid, (other) => ['version', 'crypto'].includes(other.kind) && other.step === step);
  expect({
    lostSilently: lost.filter((one) => one.kind === 'deletion' || !isAnnounced(one)),
    returned: after.filter((one) => wasDeleted(one) || wasErased(one)),
  }).toEqual({ lostSilently: [], returned: [] });
}

test.each([SEED, SEED + 1, SEED + 2])(
  'the plan and the result of each restore equal the model (seed %i)',
  async (seed) => {
    const root = tempDir(memoryTmpdir());
    const box = await makeStoppedBox(join(root, 'data'));
    const model: Model = { step: 0, assigned: [], users: {}, listed: [], backups: [] };
    using _clock = jest.spyOn(Date, 'now').mockImplementation(() => START_MS + model.step * 1000);
    for (const one of await fc.sample(fc.noBias(round), { seed, numRuns: ROUNDS })) {
      await act(box, model, one.before);
      const file = join(root, `${model.step}.tar.gz`);
      model.listed.push(file);
      const newest = { file, model: structuredClone({ ...model, backups: [] }) };
      await command('backup', newest.file, '--data', box.folder);
      model.backups.unshift(newest);
      await act(box, model, one.after);

      if (one.loss === 'records' || one.loss === 'accounts') rmSync(join(box.folder, `${one.loss}.sqlite`));
      if (one.loss === 'damage') {
        using database = new DatabaseSync(join(box.folder, 'records.sqlite'));
        database.exec('DROP INDEX recordsById');
      }
      const backup = model.backups[one.backup] ?? newest;
      const option = one.keepsPasswords ? [] : ['--no-keep-passwords'];
      const before = readSecrets(box);
      const { stdout } = await command('restore', backup.file, '--data', box.folder, ...option);
      expectInvariants({ before, after: readSecrets(box), stdout });
      expect(parsePlan(stdout)).toEqual(restoreModel(model, backup, one));
      expectModel(box, model);
    }
  },
  120_000,
);
