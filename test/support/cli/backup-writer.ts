/** A process that writes to both databases of a box through the real stores, and dies by a signal with both open: `FOLDER SIGNAL WRITES`. */

import { join } from 'node:path';
import { openRecords } from '../../../app/services/syncstorage/sqlite/database.ts';
import { createStorageWriter } from '../../../app/services/syncstorage/sqlite/writer.ts';
import { accountOf, CREATED_AT, sessionOf } from '../../app/storage/records.ts';
import { openEmbedded } from '../../app/storage/sql/temporary.ts';
import { stoppedBoxAt } from './stopped-box.ts';

/** `user` numbers the account, its session and its Sync user. Generations count from 0. */
export type Write =
  | { readonly kind: 'sign-up'; readonly user: number }
  | { readonly kind: 'password' | 'delete'; readonly user: number; readonly generation: number }
  | { readonly kind: 'record'; readonly user: number; readonly id: string; readonly payload: string };

const [folder = '', signal, writes = '[]'] = process.argv.slice(2);
const box = stoppedBoxAt(folder);
const store = openEmbedded(join(folder, 'accounts.sqlite'));
const database = openRecords(join(folder, 'records.sqlite'));
const records = createStorageWriter(database, () => Math.floor(Date.now() / 10));
const put = (uid: number, collection: string, id: string, payload: string) =>
  records.write({ uid, collection }, [{ id, payload, sortindex: undefined, ttl: undefined }]);

for (const write of JSON.parse(writes) as readonly Write[]) {
  const { user } = write;
  if (write.kind === 'record') put(user, 'bookmarks', write.id, write.payload);
  else if (write.kind === 'sign-up') {
    const account = await box.seal(accountOf(user));
    await store.createAccount(account, { replacesUid: undefined, events: [] });
    await store.createSession(sessionOf(user, account), { normalizedEmail: account.normalizedEmail, events: [] });
    box.addSyncUser(user, account.uid);
    put(user, 'meta', 'global', '{"syncID":"aaaaaaaaaaaa"}');
  } else {
    const account = accountOf(user, { generation: CREATED_AT + write.generation });
    const password = await box.seal({ ...account, generation: account.generation + 1 });
    const { generation, authSalt, verifierVersion, sealedSecrets, keysChangedAt } = password;
    if (write.kind === 'delete')
      await store.deleteAccount(account, { deadAt: generation, onlyUnverified: false, events: [] });
    else
      await store.setPassword(account, {
        seenGeneration: account.generation,
        password: { generation, authSalt, verifierVersion, sealedSecrets, keysChangedAt },
        events: [],
      });
  }
}
// An uncommitted transaction that has already spilled into the write-ahead log.
database.exec('PRAGMA cache_size = 1; BEGIN; UPDATE records SET payload = hex(randomblob(20000))');
process.kill(process.pid, signal);
