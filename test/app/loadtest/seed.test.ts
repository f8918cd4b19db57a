/** Seeding, on SQLite and on the model of Cassandra. */

import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { seededAccounts } from '../../../app/loadtest/seeded-accounts.ts';
import { createCassandraTarget } from '../../../app/loadtest/store/cassandra-target.ts';
import type { SeedTarget } from '../../../app/loadtest/store/seed.ts';
import { openSqliteTarget } from '../../../app/loadtest/store/sqlite-target.ts';
import { openBoxTarget, openDbwriterTarget } from '../../../app/loadtest/store/targets.ts';
import { readDbwriterConfig } from '../../../app/services/dbwriter/config.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { SMTP_PORT } from '../../../lib/model/ports.ts';
import { CONTEXT, openEmbeddedBacking, type StoreBacking } from '../../support/store-fixture.ts';
import { backingOver, memoryCluster } from '../storage/cassandra/test-store.ts';
import { ACCOUNTS, SECRET, seedInto, serveSeeded } from './seeded-service.ts';
import { dbwriterVariables, startStoreCommand, writeSecrets } from './store-command.ts';

jest.setTimeout(120_000);

type Opened = { readonly backing: StoreBacking; readonly target: SeedTarget };

async function openSqlite(): Promise<Opened> {
  const backing = await openEmbeddedBacking();
  return { backing, target: openSqliteTarget(backing.file) };
}

async function openModel(): Promise<Opened> {
  const ring = memoryCluster();
  return { backing: backingOver(ring), target: createCassandraTarget(ring.client) };
}

describe.each([
  ['SQLite', openSqlite],
  ['the model of Cassandra', openModel],
])('on %s', (_name, open) => {
  let backing: StoreBacking;
  let target: SeedTarget;
  let service: Awaited<ReturnType<typeof serveSeeded>>;
  beforeEach(async () => {
    ({ backing, target } = await open());
    service = await serveSeeded(backing);
  });
  afterEach(async () => {
    await target.close();
    await service.close();
  });
  const find = (n: number) => backing.store.sealedAccountByEmail(ACCOUNTS.emailOf(n), CONTEXT);

  test('an interrupted run continues, a finished one writes nothing, and the accounts are usable', async () => {
    const interrupted: SeedTarget = {
      ...target,
      insert: (batch, progress) =>
        progress.count > 8 ? Promise.reject(new Error('killed')) : target.insert(batch, progress),
    };
    await expect(seedInto(interrupted, 12)).rejects.toThrow('killed');
    expect(await seedInto(target, 12)).toEqual([12]);
    expect(await seedInto(target, 12)).toEqual([]);
    expect(await seedInto(target, 5)).toEqual([]);
    expect(await find(12)).toBeUndefined();
    await service.expectUsable(11);
  });

  test('writing an account again undoes no deletion, sign-out or password reset, and does not lower the count', async () => {
    await seedInto(target, 4);
    await service.expectChangesToSurvive(target);
    expect(await seedInto(target, 4)).toEqual([]);
  });

  test('each secret has its own count', async () => {
    await seedInto(target, 2);
    expect(await seedInto(target, 2, seededAccounts('{"x":"ab"}'))).toEqual([2]);
  });
});

test('one session in six is due for a write of its last use, and none is older than its account', async () => {
  const records: Parameters<SeedTarget['insert']>[0][number][] = [];
  const now = jest.spyOn(Date, 'now').mockReturnValue(Date.UTC(2026, 0, 1));
  await seedInto({ ...(await openModel()).target, insert: async (batch) => void records.push(...batch) }, 600);
  now.mockRestore();
  const ages = records.map(({ session }) => (Date.UTC(2026, 0, 1) - session.lastAccessAt) / 60_000);
  expect(ages.filter((minutes) => minutes < 0 || minutes > 72)).toEqual([]);
  expect(ages.filter((minutes) => minutes >= 60).length / 600).toBeCloseTo(1 / 6, 1);
  expect(records.filter(({ account, session }) => session.createdAt < account.createdAt)).toEqual([]);
  expect(new Set(records.map(({ session }) => session.createdAt)).size).toBe(600);
});

test('on Cassandra, every write waits for all regions, and a batch is repeated after a failed write', async () => {
  const ring = memoryCluster();
  const levels: unknown[] = [];
  const target = createCassandraTarget({
    ...ring.client,
    write: (cql, values, options) =>
      levels.push(options?.confirmed) === 1
        ? Promise.reject(new StoreUnavailable('timeout'))
        : ring.client.write(cql, values),
  });
  expect(await seedInto(target, 2)).toEqual([2]);
  expect(new Set(levels)).toEqual(new Set(['each-quorum']));
  const service = await serveSeeded(backingOver(ring));
  await service.expectUsable(0).finally(service.close);
});

test('seeding gives up when the store stays unavailable', async () => {
  const insert = jest.fn<SeedTarget['insert']>().mockRejectedValue(new StoreUnavailable('no quorum'));
  await expect(seedInto({ ...(await openModel()).target, insert }, 2)).rejects.toThrow('no quorum');
  expect(insert).toHaveBeenCalledTimes(30);
});

describe('with the settings of a dbwriter', () => {
  const open = (mail: object) => {
    const store = { STORE: 'sqlite', SQLITE_FILE: '/missing/accounts.sqlite', ...mail };
    return openDbwriterTarget(readDbwriterConfig(dbwriterVariables('local', 'file:/missing/keyring', store)));
  };

  test.each([
    { MAIL_TRANSPORT: 'ses', SES_REGION: 'us-east-1' },
    { SMTP_PORT: 25 },
    { SMTP_TLS: true },
    { SMTP_LOGIN_SECRET: 'file:/missing/login' },
  ])('seeding is refused with %j', async (mail) => {
    await expect(open(mail)).rejects.toThrow(
      'refusing to seed a store that may keep real data: its dbwriter sends real email',
    );
  });

  test("the port of an environment's mail sink passes the check", async () => {
    await expect(open({ SMTP_PORT })).rejects.toThrow('secret file /missing/keyring cannot be read');
  });
});

describe("with a box's data folder", () => {
  let backing: Awaited<ReturnType<typeof openEmbeddedBacking>>;
  let folder: string;
  beforeEach(async () => {
    backing = await openEmbeddedBacking();
    folder = dirname(backing.file);
  });
  afterEach(() => backing.close());
  const writeOperatorsFile = (accountsUrl: string) => {
    const text = JSON.stringify({ accountsUrl, dbwriterUrl: '', operatorSecret: '', signingSecret: '' });
    writeFileSync(join(folder, 'operators.json'), text, { mode: 0o600 });
  };

  test('the command seeds a database that a dbwriter has open', async () => {
    writeOperatorsFile('http://127.0.0.1:9000');
    const args = ['seed', '--count', '20', '--secret', writeSecrets(folder, SECRET).secret, '--data-dir', folder];
    const { code, lines, stderr } = await startStoreCommand(args).exited;
    expect([code, lines.at(-1), stderr]).toEqual([0, { type: 'seeded', count: 20 }, '']);
    const service = await serveSeeded({ ...backing, close: async () => undefined });
    await service.expectUsable(19).finally(service.close);
  });

  test.each(['https://accounts.example.org', 'https://localhost:9000', 'http://192.0.2.1:9000'])(
    'a box at %s is refused',
    async (url) => {
      writeOperatorsFile(url);
      await expect(openBoxTarget(folder)).rejects.toThrow(`may keep real data: the box's URL is ${url}`);
    },
  );

  test('a folder in which no box has started is refused', async () => {
    await expect(openBoxTarget(folder)).rejects.toThrow('operators.json is missing; start a box with SQLite');
  });
});

test('the command reports an invalid option on stderr and exits with 1', async () => {
  expect(await startStoreCommand(['seed', '--count', '2000001']).exited).toEqual({
    code: 1,
    lines: [],
    stderr: 'loadtest-store: --count: got "2000001", allowed: a whole number from 1 to 2000000\n',
  });
});
