/** Opens the Sync database that 0.4.0 wrote on MySQL. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { query } from '../../../../app/services/syncstorage/mysql/database.ts';
import { openMysqlRecords } from '../../../../app/services/syncstorage/mysql/store.ts';
import { fileOf } from '../../../releases/released.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { useMysqlRecords } from './support/mysql-records.ts';
import { NODE, START, serveStore } from './support/storage-service.ts';

const { server, settings, setUp, sql } = useMysqlRecords();
const fixture = JSON.parse(readFileSync(fileOf('50ec2a2', 'sync-mysql.json'), 'utf8'));

test('records, open batches and revocations survive the migration, which 0.4.0 tolerates', async () => {
  for (const { name, definition, columns, rows } of fixture.tables) {
    await sql(`drop table ${name}`);
    await sql(definition);
    if (rows.length > 0) await query(server().operator.database, `insert into ${name} (${columns}) values ?`, [rows]);
  }
  expect(await setUp()).toEqual(['0002-owners', '0003-leases', '0004-sign-outs']);
  expect(await sql('select name from versions where not compatible')).toEqual([{ name: '0001-records' }]);

  await using cleanup = new AsyncDisposableStack();
  const options = { settings: settings(), address: NODE, quotaBytes: undefined, log: SILENT, now: () => START / 10 };
  const service = cleanup.adopt(serveStore(await openMysqlRecords(options), { ms: START }, {}), ({ close }) => close());
  const owner = (uid: number, validAt = START) => service.user(uid, { fxa_uid: `user${uid}`, valid_at: validAt });
  for (const { uid, path, text } of fixture.reads) expect((await owner(uid)('GET', path)).text).toBe(text);
  await owner(1)('POST', `/storage/history?batch=${fixture.batch}&commit=true`, { body: [] });
  expect((await owner(1)('GET', '/storage/history/h')).json).toMatchObject({ payload: 'staged' });
  const refused = [
    await owner(2, START - 1)('GET', '/storage/passwords/p'),
    await owner(3)('PUT', '/storage/forms/f', { body: {} }),
    await service.user(1, { fxa_uid: 'user2' })('GET', '/storage/meta/global'),
  ];
  expect(refused.map(({ status }) => status)).toEqual([401, 401, 401]);
});
