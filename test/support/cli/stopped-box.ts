/** Backup test fixture: the data folder of a stopped box, with helpers for its accounts and records. */

import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { openDataFolder } from '../../../app/box/data-folder/data-folder.ts';
import { encryptSecrets, generateCode } from '../../../app/services/dbwriter/commands/account-secrets.ts';
import { readKeyring } from '../../../app/services/dbwriter/keyring.ts';
import { saveCurrentAddress } from '../../../app/services/syncstorage/sqlite/addresses.ts';
import { prepareDataDeletionNote } from '../../../app/services/syncstorage/sqlite/data-deletions.ts';
import { openRecords } from '../../../app/services/syncstorage/sqlite/database.ts';
import { createStorageReader, type StorageReader } from '../../../app/services/syncstorage/sqlite/reader.ts';
import { createStorageWriter, type StorageWriter } from '../../../app/services/syncstorage/sqlite/writer.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../app/storage/records.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { openEmbedded } from '../../app/storage/sql/temporary.ts';

export interface StoppedBox {
  readonly folder: string;
  /** Opens the account store for the duration of the callback. */
  withAccounts<Value>(step: (store: AccountStore) => Promise<Value>): Promise<Value>;
  /** Opens the records database for the duration of the callback. @param now hundredths of a second since the epoch */
  withRecords<Value>(step: (records: StorageWriter & StorageReader) => Value, now?: number): Value;
  /** Does what "Delete synced data" does to the records. @returns the timestamp of the deletion */
  deleteSyncedData(uid: number): number;
  /** Returns the account with random secrets, encrypted with the box's keyring. */
  seal(account: SealedAccountRecord): Promise<SealedAccountRecord>;
  /** Encrypts an account's secrets and stores it. */
  addAccount(account: SealedAccountRecord): Promise<SealedAccountRecord>;
  /** Assigns a storage uid to an account. */
  addSyncUser(uid: number, account: string): void;
  /** Registers the built-in storage node, as a start does. `addSyncUser` assigns users to it. */
  addNode(): void;
  /** Runs a raw query on the accounts database. */
  rows(query: string): readonly Readonly<Record<string, unknown>>[];
}

const now = () => Math.floor(Date.now() / 10);

/** A cached copy of the first box's files, by relative path. Generating RSA keys takes longer than most tests. */
let template: ReadonlyMap<string, Buffer> | undefined;

/** Creates a freshly initialized data folder. All boxes from this function share the same secrets. */
export async function makeStoppedBox(folder: string): Promise<StoppedBox> {
  if (template === undefined) {
    await makeUnrelatedBox(folder);
    const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    const files = paths.filter((path) => statSync(join(folder, path)).isFile());
    template = new Map(files.map((path) => [path, readFileSync(join(folder, path))]));
  } else {
    for (const [path, content] of template) {
      mkdirSync(dirname(join(folder, path)), { recursive: true, mode: 0o700 });
      writeFileSync(join(folder, path), content, { mode: 0o600 });
    }
  }
  return stoppedBoxAt(folder);
}

/** Like {@link makeStoppedBox}, but with new secrets. */
export async function makeUnrelatedBox(folder: string): Promise<StoppedBox> {
  (await openDataFolder(folder)).unlock();
  const box = stoppedBoxAt(folder);
  await box.withAccounts((store) => store.ping());
  return box;
}

export function stoppedBoxAt(folder: string): StoppedBox {
  const accountsFile = join(folder, 'accounts.sqlite');
  const withDatabase = <Value>(step: (database: DatabaseSync) => Value) => {
    const database = new DatabaseSync(accountsFile);
    try {
      return step(database);
    } finally {
      database.close();
    }
  };
  const box: StoppedBox = {
    folder,
    seal: async (account) => {
      const { keyring } = await readKeyring(`file:${join(folder, 'secrets/sealing-keyring.json')}`);
      const secrets = { kA: randomBytes(32), wrapWrapKb: randomBytes(32), verifyHash: randomBytes(32) };
      const deps = { keyring, random: randomBytes };
      const sealedEmailCode = generateCode(`email-code:${account.uid}`, deps).sealed;
      return { ...account, sealedSecrets: encryptSecrets(secrets, account, deps), sealedEmailCode };
    },
    addAccount: async (account) => {
      const sealed = await box.seal(account);
      await box.withAccounts((store) => store.createAccount(sealed, { replacesUid: undefined, events: [] }));
      return sealed;
    },
    withAccounts: async (step) => {
      const store = openEmbedded(accountsFile);
      return step(store).finally(() => store.close());
    },
    withRecords: (step, time = now()) => {
      const database = openRecords(join(folder, 'records.sqlite'));
      try {
        return step({ ...createStorageWriter(database, () => time), ...createStorageReader(database, () => time) });
      } finally {
        database.close();
      }
    },
    deleteSyncedData: (uid) => {
      using database = openRecords(join(folder, 'records.sqlite'));
      const deletedAt = createStorageWriter(database, now).deleteCollections(uid);
      prepareDataDeletionNote(database)(uid, deletedAt);
      return deletedAt;
    },
    addSyncUser: (uid, account) =>
      withDatabase((database) => {
        database
          .prepare(
            `INSERT INTO users (uid, service, email, generation, client_state, created_at, nodeid)
             VALUES (?, 1, ?, 5, 'aa', 5, 1)`,
          )
          .run(uid, `${account}@accounts.example`);
      }),
    addNode: () => {
      const node = 'https://storage.example';
      box.rows(`INSERT INTO nodes (id, service, node, available, current_load, capacity, downed, backoff)
        VALUES (1, 1, '${node}', 10, 0, 100, 0, 0)`);
      using database = openRecords(join(folder, 'records.sqlite'));
      saveCurrentAddress(database, node);
    },
    rows: (query) => withDatabase((database) => database.prepare(query).all()),
  };
  return box;
}

/** Creates a temporary folder. */
export async function testFolder(): Promise<{ readonly path: string; remove(): Promise<void> }> {
  const path = await mkdtemp(join(memoryTmpdir(), 'picl-idp-backup-'));
  return { path, remove: () => rm(path, { recursive: true, force: true }) };
}

/** Like {@link testFolder}, but on a different file system if the host has one. */
export async function otherFileSystemFolder(): ReturnType<typeof testFolder> {
  const other = ['/dev/shm', tmpdir()].find((one) => one !== memoryTmpdir() && existsSync(one)) ?? tmpdir();
  const path = await mkdtemp(join(other, 'picl-idp-volume-'));
  return { path, remove: () => rm(path, { recursive: true, force: true }) };
}
