/** Tests switchovers and promotions on a real MySQL pair, and how dbwriters follow them. */

import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { findPorts } from '../../../app/box/network/ports.ts';
import { CONFIRM_COMMANDS } from '../../../app/dbwriter-protocol/confirm-commands.ts';
import { createRemoteWriter } from '../../../app/dbwriter-protocol/remote-writer.ts';
import { MINUTE_MS } from '../../../app/platform/durations.ts';
import { createServiceCaller } from '../../../app/platform/service-call/caller.ts';
import { createDbwriterServer, defineCaller } from '../../../app/services/dbwriter/server.ts';
import { startWriterRole } from '../../../app/storage/mysql/replication/writer-role.ts';
import { promote, sequencesAfterPromotion, switchover, type Topology } from '../../../cli/mysql/region/move-writer.ts';
import { openSelfManaged } from '../../../cli/mysql/region/self-managed.ts';
import { createLink, type Link } from '../../../tools/mysql/link.ts';
import { type MysqlPair, REGIONS, startMysqlPair } from '../../../tools/mysql/pair.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { until } from '../../../tools/waiting.ts';
import { SILENT } from '../../support/store-fixture.ts';

/** This applies to the setup and to the scenario. It only detects a hang, so it allows for a heavily loaded host. */
jest.setTimeout(15 * MINUTE_MS);

const [EAST, WEST] = REGIONS;

type Dbwriter = Awaited<ReturnType<typeof startDbwriter>>;

let link: Link;
let pair: MysqlPair;
let topology: Topology;
let eastDbwriter: Dbwriter;
let westDbwriter: Dbwriter;
const cleanups: (() => Promise<unknown>)[] = [];

describe('the dbwriters of a MySQL pair', () => {
  beforeAll(async () => {
    link = createLink(0);
    pair = await startMysqlPair(link, { parent: memoryTmpdir() });
    topology = await openSelfManaged(pair.file, () => undefined);
    eastDbwriter = await startDbwriter(EAST);
    westDbwriter = await startDbwriter(WEST);
    cleanups.push(topology.close);
    await pair.catchUp();
  });

  afterAll(async () => {
    for (const cleanup of cleanups) await cleanup();
    await pair?.stop();
    link.close();
  });

  // This is one test, because each step needs the state that the previous one leaves, and a new pair is slow to start.
  test('follow the writer through a switchover, a promotion and the return of the old writer', async () => {
    // East has the writer, and west replicates from it.
    await expectStandbyToBeIdle();
    await expectStandbyHealthToIgnoreMissingWriter();
    await expectRefusedCommandsToChangeNothing();

    await switchOverToWest();
    await loseWestAndPromoteEast();
    await restartWestAsStaleWriter();
  });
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

/** A standby does no background work, and its errors name the writer's region. */
async function expectStandbyToBeIdle(): Promise<void> {
  expect(await eastDbwriter.read()).toEqual({ outcome: 'read' });
  await expect(westDbwriter.read()).rejects.toThrow('the MySQL writer is in us-east-1');
  expect(eastDbwriter.state.isWorking).toBe(true);
  expect(westDbwriter.state.isWorking).toBe(false);
}

/** A standby is healthy without a writer endpoint, but not with a wrong database. */
async function expectStandbyHealthToIgnoreMissingWriter(): Promise<void> {
  const { unusedPort } = await findPorts({ unusedPort: 0 });
  const withoutEndpoint = await startDbwriter(WEST, { MYSQL_URL: `mysql://127.0.0.1:${unusedPort}/picl` });
  await expect(withoutEndpoint.role.ping()).resolves.toBeUndefined();

  const withWrongDatabase = await startDbwriter(WEST, { MYSQL_URL: `${pair.server(WEST).url}x` });
  await expect(withWrongDatabase.role.ping()).rejects.toThrow('cannot become active');
  await Promise.all([withoutEndpoint.role.stop(), withWrongDatabase.role.stop()]);
}

/** An unknown region and an unconfirmed promotion leave the writer in the east. */
async function expectRefusedCommandsToChangeNothing(): Promise<void> {
  await expect(switchover('eu-west-1', deps())).rejects.toThrow('got eu-west-1, allowed: us-east-1, us-west-2');
  await expect(promote(WEST, deps())).rejects.toThrow('pass --yes');
  const print = jest.fn();
  await expect(promote(WEST, { ...deps({ confirmation: 'no' }), print })).rejects.toThrow('got "no"');
  expect(print).toHaveBeenCalledWith(expect.stringContaining('recovery keys and operator locks can go back'));
  await eastDbwriter.read();
}

/** A read that overlaps a switchover fails, and a rerun completes an interrupted switchover. */
async function switchOverToWest(): Promise<void> {
  // Swapping only the servers' roles simulates a command that is interrupted before it opens writes in the west.
  eastDbwriter.state.duringRead = () => topology.switchover({ from: EAST, to: WEST });
  await expect(eastDbwriter.read()).rejects.toMatchObject({ cause: { message: expect.stringContaining('503') } });
  eastDbwriter.state.duringRead = async () => undefined;
  await expect(westDbwriter.read()).rejects.toThrow('standby');

  expect(await switchover(WEST, deps())).toMatchObject({ outcome: 'done' });
  expect(await switchover(WEST, deps())).toMatchObject({ outcome: 'already' });
  await westDbwriter.read();
  await expect(eastDbwriter.read()).rejects.toThrow('the MySQL writer is in us-west-2');
  await until('the background work to move', () => westDbwriter.state.isWorking && !eastDbwriter.state.isWorking);
}

/** An interrupted promotion keeps writes closed until a rerun has raised the counters. */
async function loseWestAndPromoteEast(): Promise<void> {
  await pair.server(WEST).kill();
  await expect(switchover(EAST, deps())).rejects.toThrow('use region promote');

  // Making only the server writable simulates a promotion that is interrupted before it raises the counters.
  await topology.failover({ from: WEST, to: EAST, isReachable: false });
  await expect(eastDbwriter.read()).rejects.toThrow('standby');

  const { sequences } = await promote(EAST, deps({ confirmation: EAST }));
  expect(await pair.query(EAST, "select value from counters where name = 'uid'")).toEqual([{ value: sequences?.uid }]);
  await eastDbwriter.read();
}

/** A returning old writer refuses callers of the new epoch, and a rerun of the promotion makes it read-only. */
async function restartWestAsStaleWriter(): Promise<void> {
  // West missed the promotion, so it starts as a writer of the previous epoch.
  await pair.server(WEST).start();
  const { epoch } = await eastDbwriter.role.status();
  await expect(westDbwriter.role.admit(epoch)).rejects.toThrow('standby');
  await expect(promote(WEST, deps({ confirmation: WEST }))).rejects.toThrow('must first rejoin');

  expect(await promote(EAST, deps())).toMatchObject({ outcome: 'already' });
  expect(await pair.query(WEST, 'select @@super_read_only as closed')).toEqual([{ closed: 1 }]);
  await expect(promote(WEST, deps({ confirmation: WEST }))).rejects.toThrow('must first rejoin');
  await expect(switchover(WEST, deps())).rejects.toThrow('must first rejoin');
  await eastDbwriter.read();
}

/**
 * Returns the dependencies of `switchover` and `promote`.
 * @param options.confirmation what the operator types at the prompt. Without it, the prompt gets no input.
 */
function deps({ confirmation }: { readonly confirmation?: string } = {}) {
  return { topology, print: () => undefined, prompt: async () => confirmation, now: Date.now };
}

/**
 * Starts a dbwriter whose only command is a read. The returned `read` calls it without an epoch, as operators and
 * released services do, and succeeds only while this dbwriter is active.
 */
async function startDbwriter(region: string, settingOverrides: object = {}) {
  const state = {
    /** Whether the dbwriter's background work is running. */
    isWorking: false,
    /** Runs inside the read command, so that a test can change the cluster while a request is in progress. */
    duringRead: async (): Promise<void> => undefined,
  };
  const stopWork = async () => {
    state.isWorking = false;
  };
  const startWork = async () => {
    state.isWorking = true;
    return stopWork;
  };
  const serverSettings = pair.server(region).settings('dbwriter');
  const settings = { ...serverSettings, MYSQL_REQUEST_MS_MAX: MINUTE_MS, ...settingOverrides };
  const role = await startWriterRole({ settings, region, startWork, log: SILENT });

  const { port } = await findPorts({ port: 0 });
  const url = `http://127.0.0.1:${port}`;
  const secrets = { current: { id: 'test', key: 'ab'.repeat(32) } };
  const confirmRead = async () => {
    await state.duringRead();
    return { outcome: 'read' as const };
  };
  const callers = { webhead: defineCaller(CONFIRM_COMMANDS, { commands: { confirmRead }, secrets }) };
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

  const caller = createServiceCaller({ url, secrets, connectionsMax: 1, callsMax: 4, timeoutMs: 2 * MINUTE_MS });
  cleanups.push(caller.close, () => app.close(), role.stop);
  const read = () => createRemoteWriter(CONFIRM_COMMANDS, { caller }).confirmRead({ kind: 'uid', key: '' });
  return { state, role, read };
}
