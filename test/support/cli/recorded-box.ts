/** A stopped box with a backup folder. `run` does to that folder what the server's start and its recorder do. */

import { cpSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { readLastChange, readLastSyncWrite } from '../../../app/box/backup/changes/data-position.ts';
import { createRecorder, type RecorderOptions } from '../../../app/box/backup/changes/recorder.ts';
import { refuseEarlierFolder } from '../../../app/box/backup/changes/start-check.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { accountOf, REQUESTER, sessionOf } from '../../app/storage/records.ts';
import { SILENT } from '../store-fixture.ts';
import { tempDir } from '../temp-dir.ts';
import { command, META, record, syncIdIn } from './backups.ts';
import { makeStoppedBox } from './stopped-box.ts';

/** A user's number is also their Sync uid. */
export async function makeRecordedBox() {
  const parent = tempDir(memoryTmpdir());
  const data = join(parent, 'data');
  const backups = join(parent, 'backups');
  mkdirSync(backups);
  const box = await makeStoppedBox(data);
  box.addNode();
  let counter = 0;
  let syncTime = Math.floor(Date.now() / 10);

  const startCheck = {
    dataFolder: data,
    backupFolder: backups,
    checkFolder: async () => undefined,
    formatCommand: (...parameters: readonly string[]) => ['picl-idp', ...parameters].join(' '),
  };
  const readPosition = () => ({ lastChange: readLastChange(data), lastSyncWrite: readLastSyncWrite(data) });
  const makeRecorder = (options: Partial<RecorderOptions> = {}) =>
    createRecorder({
      ...startCheck,
      hasAccounts: true,
      hasSyncData: true,
      startPosition: readPosition(),
      checkDatabases: () => undefined,
      newestBackup: () => undefined,
      backUpNow: () => undefined,
      log: SILENT,
      ...options,
    });
  const accountNow = async (user: number) => {
    const account = await box.withAccounts((store) => store.sealedAccountByUid(accountOf(user).uid, REQUESTER));
    if (account === undefined) throw new Error(`user ${user} has no account`);
    return account;
  };
  const write = (user: number, collection: string, id: string, payload: string) => {
    syncTime = Math.max(syncTime, readLastSyncWrite(data) ?? 0) + 1;
    box.withRecords((records) => records.write({ uid: user, collection }, [record(id, payload)]), syncTime);
  };
  const signIn = async (user: number) => {
    counter += 1;
    const account = await accountNow(user);
    const session = sessionOf(counter, account);
    await box.withAccounts((store) => store.createSession(session, { ...account, events: [] }));
    return session.storedId;
  };
  const backUp = async () => {
    counter += 1;
    const file = join(backups, `${counter}.tar.gz`);
    await command('backup', file, '--data', data);
    return file;
  };

  const recorded = {
    ...box,
    backups,
    startCheck,
    makeRecorder,
    write,
    signIn,
    backUp,
    checkStart: () => refuseEarlierFolder(startCheck, readPosition()),
    /** Brings the record up to date, and makes a backup if the recorder asks for one. @returns that backup */
    record: async () => {
      let needsBackup = false;
      const recorder = makeRecorder({ backUpNow: () => (needsBackup = true) });
      await recorder.flush();
      if (recorder.failure() !== undefined) throw recorder.failure()?.error;
      return needsBackup ? backUp() : undefined;
    },
    run: (): Promise<string | undefined> => recorded.checkStart().then(recorded.record),
    recordPath: () => join(backups, readdirSync(backups).find((name) => name.endsWith('-changes')) ?? 'no record'),
    restore: async (...parameters: readonly string[]) =>
      JSON.parse((await command('restore', ...parameters, '--data', data, '--json')).stdout),
    lose: () => rmSync(data, { recursive: true }),
    /** @returns a function that takes the data folder back to this moment */
    snapshot: () => {
      counter += 1;
      const copy = join(parent, `snapshot-${counter}`);
      cpSync(data, copy, { recursive: true });
      return () => {
        rmSync(data, { recursive: true });
        cpSync(copy, data, { recursive: true });
      };
    },

    signUp: async (user: number) => {
      await box.addAccount(
        accountOf(user, { email: `user${user}@example.org`, normalizedEmail: `user${user}@example.org` }),
      );
      box.addSyncUser(user, accountOf(user).uid);
      write(user, 'meta', 'global', '{"syncID":"aaaaaaaaaaaa"}');
      return signIn(user);
    },
    changePassword: async (user: number) => {
      const account = await accountNow(user);
      const { generation, authSalt, verifierVersion, sealedSecrets, keysChangedAt } = await box.seal({
        ...account,
        generation: account.generation + 1,
      });
      const password = { generation, authSalt, verifierVersion, sealedSecrets, keysChangedAt };
      await box.withAccounts((store) =>
        store.setPassword(account, { seenGeneration: account.generation, password, events: [] }),
      );
    },
    changeAddress: (user: number, address: string) =>
      box.rows(
        `UPDATE accounts SET email = '${address}', normalizedEmail = '${address}' WHERE uid = '${accountOf(user).uid}'`,
      ),
    signOut: (storedId: unknown) => box.rows(`UPDATE sessions SET deadAt = 1 WHERE storedId = '${storedId}'`),
    deleteAccount: (user: number) =>
      box.withAccounts((store) =>
        store.deleteAccount(accountOf(user), { deadAt: Date.now(), onlyUnverified: false, events: [] }),
      ),

    accounts: () => box.rows('SELECT * FROM accounts WHERE deadAt IS NULL ORDER BY uid').map((row) => ({ ...row })),
    sessions: () =>
      box.rows('SELECT storedId FROM sessions WHERE deadAt IS NULL ORDER BY storedId').map(({ storedId }) => storedId),
    syncId: (user: number) =>
      syncIdIn(box.withRecords((records) => records.record({ ...META, uid: user }, 'global'))?.payload),
  };
  return recorded;
}

export type RecordedBox = Awaited<ReturnType<typeof makeRecordedBox>>;
