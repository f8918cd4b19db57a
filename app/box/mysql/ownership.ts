/**
 * Ties a MySQL database to the data folder of a box (the single-host deployment). The database belongs to the folder
 * whose keyring decrypts its accounts, or its canary value while it has no accounts. The URL may therefore change.
 */

import { sql } from 'kysely';
import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import { countDecryptable } from '../../services/dbwriter/decryption-check.ts';
import { ERRNO, hasErrno } from '../../storage/mysql/errors.ts';
import type { Database } from '../../storage/sql/schema.ts';
import { createCanary, opensCanary } from '../data-folder/data-checks.ts';
import { type BoxMysql, writeStoreFile } from './open.ts';

const PAGE_ROWS = 1000;
const CANARY = 'box-keyring-check';

interface KeyringTest {
  /** `none`: the database has no accounts, and no box has used it. */
  readonly owner: 'this' | 'other' | 'none';
  readonly opened: number;
  readonly failed: number;
}

/** @param sampleSize how many accounts to test, if the keyring fits any of them. */
export async function testKeyring(
  database: Database,
  keyring: SealingKeyring,
  sampleSize = PAGE_ROWS,
): Promise<KeyringTest> {
  const counts = { opened: 0, failed: 0 };
  let isOwnKeyring = false;
  try {
    for await (const accounts of readAccounts(database)) {
      const page = countDecryptable(accounts, keyring);
      counts.opened += page.opened;
      counts.failed += page.failed;
      isOwnKeyring ||= page.isOwnKeyring;
      if (isOwnKeyring && counts.opened + counts.failed >= sampleSize) break;
    }
    if (counts.opened + counts.failed > 0) return { ...counts, owner: isOwnKeyring ? 'this' : 'other' };
    return { ...counts, owner: await canaryOwner(database, keyring) };
  } catch (error) {
    if (!hasErrno(error, ERRNO.noSuchTable)) throw error;
  }
  return { ...counts, owner: 'none' };
}

async function* readAccounts(database: Database): AsyncGenerator<readonly object[]> {
  // No columns are named, because this runs before migrations.
  const query = database.selectFrom('accounts').selectAll().orderBy('uid').limit(PAGE_ROWS);
  for (let page = await query.execute(); page.length > 0;) {
    yield page.filter(({ deadAt }) => deadAt === null);
    page = await query.where('uid', '>', page.at(-1)?.uid ?? '').execute();
  }
}

async function canaryOwner(database: Database, keyring: SealingKeyring): Promise<KeyringTest['owner']> {
  const query = sql<{ value: string }>`select value from dynamic_settings where setting = ${CANARY}`;
  const [canary] = (await query.execute(database)).rows;
  if (canary === undefined) return 'none';
  return opensCanary(canary.value, keyring) ? 'this' : 'other';
}

/** Makes a migrated database the store of the folder. */
export async function adoptDatabase(
  folder: string,
  mysql: Pick<BoxMysql, 'url' | 'login' | 'mysqld' | 'connection'>,
  keyring: SealingKeyring,
): Promise<void> {
  const write = sql`replace into dynamic_settings (setting, value) values (${CANARY}, ${createCanary(keyring)})`;
  await write.execute(mysql.connection.database);
  await writeStoreFile(folder, mysql);
}
