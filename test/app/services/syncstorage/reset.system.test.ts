/** Two real Firefoxes converge after `picl-idp nodes reset`, when their MySQL storage was restored or lost. */

import { expect, test } from '@jest/globals';
import { findPorts } from '../../../../app/box/network/ports.ts';
import { startBox } from '../../../../tools/rigs/box.ts';
import { hasFirefox, type TestFirefox } from '../../../../tools/rigs/firefox.ts';
import { startRecordingForwarder } from '../../../../tools/rigs/recording-forwarder.ts';
import { signUp, startSyncingFirefox, syncs } from '../../../../tools/rigs/syncing-firefox.ts';
import { eventually } from '../../../../tools/waiting.ts';
import { expireToken } from '../../../e2e/firefox/convergence/sync-controls.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { dataOf } from './support/firefox-data.ts';
import { useMysqlRecords } from './support/mysql-records.ts';
import { startStorageProcess } from './support/storage-process.ts';

const ANA = { email: 'ana@example.org', password: 'a long password' };
const BANK = { origin: 'https://bank.example', username: 'ana', password: 'a secret of the bank' };
const { settings, sql } = useMysqlRecords();

/** Copies all tables. @returns a function that puts the copies in their place */
async function backUp(): Promise<() => Promise<unknown>> {
  const tables = (await sql('show tables')).flatMap(Object.values);
  for (const table of tables) {
    const columns = await sql(`show columns from ${table} where extra not like '%GENERATED%'`);
    const names = columns.map((column) => column['Field']).join();
    await sql(`create table backup_${table} like ${table}`);
    await sql(`insert into backup_${table} (${names}) select ${names} from ${table}`);
  }
  return async () => {
    for (const table of tables) {
      await sql(`alter table ${table} rename to lost_${table}`);
      await sql(`alter table backup_${table} rename to ${table}`);
    }
  };
}

async function addBookmark(firefox: TestFirefox, title: string): Promise<void> {
  await firefox.addBookmark({ title, url: `https://test.example/${title}` });
  await syncs(firefox);
}

async function syncedData(firefox: TestFirefox) {
  await syncs(firefox);
  const bookmarks = (await firefox.bookmarks()).filter(({ url }) => url.startsWith('https://test.example/'));
  return {
    bookmarks: bookmarks.map(({ title }) => title).sort(),
    passwords: await dataOf(firefox).passwords(BANK.origin),
  };
}

(hasFirefox() ? test : test.skip)(
  'a reset recovers the changes that a restore lost, those uploaded with an earlier token, and those of a lost node',
  async () => {
    await using stack = new AsyncDisposableStack();
    const stopLater = <Started extends { stop(): Promise<unknown> }>(started: Started) =>
      stack.adopt(started, async () => void (await started.stop()));
    const dns = stopLater(await startRecordingForwarder());
    const node = dns.url.replace('127.0.0.1', 'localhost');
    const box = stopLater(await startBox({ parameters: ['--storage-node', node], isInMemory: true }));
    const startNode = async (url: string, environment: NodeJS.ProcessEnv = {}) =>
      stopLater(
        await startStorageProcess({
          ...environment,
          SYNCSTORAGE_PUBLIC_URL: url,
          SYNCSTORAGE_SIGNING_SECRET: `file:${box.dataFolder}/secrets/token-signing.json`,
          SYNCSTORAGE_MYSQL_URL: settings().MYSQL_URL,
          SYNCSTORAGE_MYSQL_ROLE_SECRET: settings().MYSQL_ROLE_SECRET,
        }),
      );
    const nodes = async (...parameters: string[]) =>
      expect(await piclIdp(['nodes', ...parameters, '--data', box.dataFolder])).toMatchObject({ code: 0 });
    const storage = await startNode(node);
    dns.target = storage.url();
    await signUp(box, ANA);
    const first = stopLater(await startSyncingFirefox(box, ANA));
    await addBookmark(first, 'backed-up');
    const restore = await backUp();
    await dataOf(first).saveLogin(BANK);
    await addBookmark(first, 'lost');
    // An earlier sync may have been running, and the changes must be acknowledged before the restore.
    await syncs(first);
    await storage.kill();
    await restore();
    await storage.start();
    dns.target = storage.url();

    await syncs(first);
    const second = stopLater(await startSyncingFirefox(box, ANA));
    await eventually(async () => expect(await syncedData(second)).toEqual({ bookmarks: ['backed-up'], passwords: [] }));

    await nodes('reset', node);
    await first.run(expireToken);
    await eventually(async () => {
      await syncs(first);
      expect(await sql("select uid from collections where name = 'bookmarks'")).toHaveLength(2);
    });
    await addBookmark(second, 'old-token');
    await second.run(expireToken);
    const all = { bookmarks: ['backed-up', 'lost', 'old-token'], passwords: [BANK.password] };
    await eventually(async () => expect([await syncedData(second), await syncedData(first)]).toEqual([all, all]));

    await addBookmark(first, 'on-lost-node');
    await storage.kill();
    for (const table of ['records', 'collections', 'users']) await sql(`delete from ${table}`);
    const replacement = `http://127.0.0.1:${(await findPorts({ port: 0 })).port}`;
    await nodes('add', replacement, '--capacity', '10');
    await startNode(replacement, { SYNCSTORAGE_PORT: new URL(replacement).port, SYNCSTORAGE_OTHER_NODE_URL: node });
    dns.target = replacement;
    await nodes('reset', node, '--lost');
    const moved = { ...all, bookmarks: ['backed-up', 'lost', 'old-token', 'on-lost-node'] };
    for (const firefox of [first, second]) await firefox.run(expireToken);
    await eventually(async () => expect([await syncedData(first), await syncedData(second)]).toEqual([moved, moved]));
  },
  600_000,
);
