/** Tests that the current box serves what each release wrote to MySQL and Cassandra. Slow, because it starts both. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { openBoxMysql } from '../../app/box/mysql/open.ts';
import { findMysqld } from '../../cli/mysql/mysqld.ts';
import type { TestBox } from '../../tools/rigs/box.ts';
import { installEnvironment } from '../../tools/test-environment.ts';
import { releasesWith, securityOf, usersOf } from './released.ts';
import { copyData, type DataCopy, startOn } from './released-data.ts';
import { expectSecurity } from './security.ts';
import { loadMysql, renewExpiringCells } from './server-data.ts';
import { readUserState } from './users.ts';

const STEP_MS = 900_000;
const FIXTURES = (['mysql', 'cassandra'] as const).flatMap((store) =>
  releasesWith('data.tar.gz', store).map((release) => ({ store, release })),
);

describe.each(FIXTURES)('the $store data of $release', ({ store, release }) => {
  let data: DataCopy;
  let box: TestBox;
  beforeAll(async () => {
    data = await copyData(release, store);
    const dump = JSON.parse(readFileSync(join(data.folder, '../dump.json'), 'utf8'));
    if (store === 'mysql') {
      const { connection, close } = await openBoxMysql(data.folder, {
        mysqld: await findMysqld({ environment: installEnvironment() }),
      });
      await loadMysql(connection.database, dump).finally(close);
    }
    box = await startOn(data, ['--store', store]);
    if (store === 'cassandra') await renewExpiringCells(data.folder, dump);
  }, STEP_MS);
  afterAll(async () => {
    await box?.stop();
    await data?.remove();
  }, STEP_MS);

  test(
    'has the expected accounts, keys, sessions, devices, refresh tokens and node assignments',
    async () => {
      for (const user of usersOf(release, store)) expect(await readUserState(box, user)).toEqual(user);
    },
    STEP_MS,
  );

  test(
    'has the second factor, backup codes, recovery key and lock',
    () => expectSecurity(box, securityOf(release, store)),
    STEP_MS,
  );
});
