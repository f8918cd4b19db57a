/** Tests switchovers and promotions on a real MySQL pair, and how dbwriters follow them. The tests run in order. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { findPorts } from '../../../app/box/ports.ts';
import { createServiceCaller } from '../../../app/platform/service-call/caller.ts';
import { createDbwriterServer, defineCaller } from '../../../app/services/dbwriter/server.ts';
import { CONFIRM_COMMANDS } from '../../../app/storage/commands/confirm-commands.ts';
import { startWriterRole } from '../../../app/storage/mysql/replication/writer-role.ts';
import { createRemoteWriter } from '../../../app/storage/remote/writer.ts';
import { promote, sequencesAfterPromotion, switchover, type Topology } from '../../../cli/mysql/region/move-writer.ts';
import { openSelfManaged } from '../../../cli/mysql/region/self-managed.ts';
import { createLink } from '../../../tools/mysql/link.ts';
import { type MysqlPair, REGIONS, startMysqlPair } from '../../../tools/mysql/pair.ts';
import { memoryTmpdir } from '../../support/memory-tmpdir.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { until } from '../../support/until.ts';

jest.setTimeout(300_000);

const [EAST, WEST] = REGIONS;
const link = createLink(0);
const cleanups: (() => Promise<unknown>)[] = [];
let pair: MysqlPair;
let topology: Topology;
let east: Awaited<ReturnType<typeof startDbwriter>>;
let west: typeof east;

const deps = (answer?: string) => ({ topology, print: () => undefined, prompt: async () => answer, now: Date.now });

/** Starts a dbwriter with one command, and calls it without an epoch, as operators and released services do. */
async function startDbwriter(region: string, changes: object = {}) {
  const state = { isWorking: false, duringRead: async (): Promise<void> => undefined };
  const startWork = async () => {
    state.isWorking = true;
    return async () => Object.assign(state, { isWorking: false });
  };
  const settings = { ...pair.server(region).settings('dbwriter'), MYSQL_REQUEST_MS_MAX: 60_000, ...changes };
  const role = await startWriterRole({ settings, region, startWork, log: SILENT });
  const { port } = await findPorts({ port: 0 });
  const url = `http://127.0.0.1:${port}`;
  const secrets = { current: { id: 'test', key: 'ab'.repeat(32) } };
  const commands = { confirmRead: () => state.duringRead().then(() => ({ outcome: 'read' as const })) };
  const callers = { webhead: defineCaller(CONFIRM_COMMANDS, { commands, secrets }) };
  const app = createDbwriterServer({
    log: SILENT,
    callers,
    url,
    role,
    ping: role.ping,
    writesMax: 4,
    now: Date.now,
    drainMs: 0,
  });
  await app.listen({ host: '127.0.0.1', port });
  const caller = createServiceCaller({ url, secrets, connectionsMax: 1, callsMax: 4, timeoutMs: 120_000 });
  cleanups.push(caller.close, () => app.close(), role.stop);
  return {
    state,
    role,
    read: () => createRemoteWriter(CONFIRM_COMMANDS, { caller }).confirmRead({ kind: 'uid', key: '' }),
  };
}

beforeAll(async () => {
  pair = await startMysqlPair(link, { parent: memoryTmpdir() });
  topology = await openSelfManaged(pair.file, () => undefined);
  [east, west] = [await startDbwriter(EAST), await startDbwriter(WEST)];
  cleanups.push(topology.close);
  await pair.catchUp();
}, 900_000);

afterAll(async () => {
  for (const cleanup of cleanups) await cleanup();
  await pair?.stop();
  link.close();
});

test("a standby does no background work, and names the writer's region", async () => {
  expect(await east.read()).toEqual({ outcome: 'read' });
  await expect(west.read()).rejects.toThrow('the MySQL writer is in us-east-1');
  expect([east.state.isWorking, west.state.isWorking]).toEqual([true, false]);
});

test('a standby is healthy without a writer endpoint, but not with a wrong database', async () => {
  const { port } = await findPorts({ port: 0 });
  const absent = await startDbwriter(WEST, { MYSQL_URL: `mysql://127.0.0.1:${port}/picl` });
  await expect(absent.role.ping()).resolves.toBeUndefined();
  const wrong = await startDbwriter(WEST, { MYSQL_URL: `${pair.server(WEST).url}x` });
  await expect(wrong.role.ping()).rejects.toThrow('cannot become active');
  await Promise.all([absent.role.stop(), wrong.role.stop()]);
});

test('an unknown region and an unconfirmed promotion change nothing', async () => {
  await expect(switchover('eu-west-1', deps())).rejects.toThrow('got eu-west-1, allowed: us-east-1, us-west-2');
  await expect(promote(WEST, deps())).rejects.toThrow('pass --yes');
  const print = jest.fn();
  await expect(promote(WEST, { ...deps('no'), print })).rejects.toThrow('got "no"');
  expect(print).toHaveBeenCalledWith(expect.stringContaining('recovery keys and operator locks can go back'));
  await east.read();
});

test('a read that overlaps a switchover fails, and a rerun completes an interrupted switchover', async () => {
  east.state.duringRead = () => topology.switchover({ from: EAST, to: WEST });
  await expect(east.read()).rejects.toMatchObject({ cause: { message: expect.stringContaining('503') } });
  east.state.duringRead = async () => undefined;
  await expect(west.read()).rejects.toThrow('standby');
  expect(await switchover(WEST, deps())).toMatchObject({ outcome: 'done' });
  expect(await switchover(WEST, deps())).toMatchObject({ outcome: 'already' });
  await west.read();
  await expect(east.read()).rejects.toThrow('the MySQL writer is in us-west-2');
  await until('the background work to move', () => west.state.isWorking && !east.state.isWorking);
});

test('an interrupted promotion keeps writes closed until a rerun has raised the counters', async () => {
  await pair.server(WEST).kill();
  await expect(switchover(EAST, deps())).rejects.toThrow('use region promote');
  await topology.failover({ from: WEST, to: EAST, isReachable: false });
  await expect(east.read()).rejects.toThrow('standby');
  const { sequences } = await promote(EAST, deps(EAST));
  expect(await pair.query(EAST, "select value from counters where name = 'uid'")).toEqual([{ value: sequences?.uid }]);
  await east.read();
});

test('a returning old writer refuses callers of the new epoch, and a rerun makes it read-only', async () => {
  await pair.server(WEST).start();
  await expect(west.role.admit((await east.role.status()).epoch)).rejects.toThrow('standby');
  await expect(promote(WEST, deps(WEST))).rejects.toThrow('must first rejoin');
  expect(await promote(EAST, deps())).toMatchObject({ outcome: 'already' });
  expect(await pair.query(WEST, 'select @@super_read_only as closed')).toEqual([{ closed: 1 }]);
  await expect(promote(WEST, deps(WEST))).rejects.toThrow('must first rejoin');
  await expect(switchover(WEST, deps())).rejects.toThrow('must first rejoin');
  await east.read();
});

test.each([
  [5, 10_086_400],
  [500_000, 10_500_000],
  [2 ** 31 - 1000, 2 ** 31 - 500],
])('on 2 January 2026, a promotion raises the uid counter from %d to %d', (uid, raised) => {
  expect(sequencesAfterPromotion({ uid, messageIndex: 7 }, Date.UTC(2026, 0, 2))).toEqual({
    uid: raised,
    messageIndex: 1_767_312_010_000_000,
  });
});
