/** Tests log delivery from service processes to OpenSearch while each component is killed. */

import '../../fixtures/mock-regions.ts';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { environmentLogsCommand } from '../../../cli/logs/command.ts';
import { type OpenSearch, startOpenSearch } from '../../../tools/opensearch/server.ts';
import { createRandom } from '../../../tools/prove/workload/random.ts';
import { createTestCa, unpackPrograms } from '../../../tools/rigs/log-agent.ts';
import { type LogRouterProcess, queueProgress, startLogRouter } from '../../../tools/rigs/log-router.ts';
import { until } from '../../../tools/waiting.ts';
import { runInProcess } from '../../support/cli/picl-idp.ts';
import { OPENSEARCH_START_TIMEOUT_MS } from '../../support/opensearch.ts';
import { SEED } from '../../support/seed.ts';
import { startTcpBalancer, type TcpBalancer } from '../../support/tcp-balancer.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { type LogMachine, makeLogMachine } from './log-machine.ts';

const QUEUE_BYTES_MAX = 2 ** 24;
/** The lines that each instance writes during each kill. */
const LINES = 1500;
const CHARACTERS = 100;
/** The routers must receive this much before each kill. */
const BYTES_BETWEEN_KILLS = 300_000;
/** Enough data to overflow one queue. */
const LONG_LINES = 1500;
const LONG_CHARACTERS = 8000;
/** Repeated process restarts are slow on a loaded host. */
const POLL_OPTIONS = { timeoutMs: 300_000, intervalMs: 50 };
const TEST_TIMEOUT_MS = 1_800_000;

const folder = tempDir();
let certificate: string;
let search: OpenSearch | undefined;
let searchAddress: TcpBalancer;
let balancer: TcpBalancer;
let machines: readonly LogMachine[] = [];
const routers: (LogRouterProcess | undefined)[] = [];

const queueOf = (router: number) => join(folder, `queue-${router}`);
const startSearch = async () => {
  search = await startOpenSearch(join(folder, 'search'));
};
const killSearch = async () => {
  await search?.kill();
  search = undefined;
};
const startRouter = async (router: number) => {
  const searchUrl = `http://127.0.0.1:${searchAddress.port}`;
  const queue = { queueFolder: queueOf(router), queueBytesMax: QUEUE_BYTES_MAX };
  routers[router] = await startLogRouter({ certificate, searchUrl, ...queue });
};
const endRouter = async (router: number, signal: 'SIGTERM' | 'SIGKILL') => {
  const running = routers[router];
  routers[router] = undefined;
  return running?.end(signal);
};

beforeAll(async () => {
  await unpackPrograms();
  await startSearch();
  await runInProcess([environmentLogsCommand()], ['logs', 'init', 'prod', '--url', search?.url ?? '']);
  const authority = await createTestCa();
  certificate = await authority.writeRouterSecret(folder);
  searchAddress = await startTcpBalancer(() => (search === undefined ? [] : [Number(new URL(search.url).port)]));
  balancer = await startTcpBalancer(() => routers.flatMap((router) => router?.port ?? []));
  await Promise.all([startRouter(0), startRouter(1)]);
  machines = await Promise.all(
    ['i-0', 'i-1'].map((name) => {
      const own = join(folder, name);
      mkdirSync(own);
      return makeLogMachine({ name, folder: own, authority, port: balancer.port });
    }),
  );
  await Promise.all(machines.map((machine) => machine.startAgent()));
}, OPENSEARCH_START_TIMEOUT_MS);

afterAll(async () => {
  await Promise.all(machines.map((machine) => machine.endAgent('SIGKILL')));
  await Promise.all(routers.map((_, router) => endRouter(router, 'SIGKILL')));
  balancer?.close();
  searchAddress?.close();
  await killSearch();
});

const queues = () => [0, 1].map((router) => queueProgress(queueOf(router)));
const bytesReceived = () => queues().reduce((sum, { taken }) => sum + taken, 0);
const writeEverywhere = (lines: number, characters: number) =>
  Promise.all(machines.map((machine) => machine.writeLines(lines, characters)));

/** Returns the IDs of all indexed lines, including duplicates, or undefined if OpenSearch is not ready. */
async function idsInSearch(): Promise<readonly string[] | undefined> {
  const ids: string[] = [];
  let after: unknown;
  for (;;) {
    const query = { query: { term: { service: 'webhead' } }, sort: ['id', '_index'], size: 10_000, _source: false };
    const response = await fetch(`${search?.url}/picl-idp-lines/_search`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ...query, ...(after === undefined ? {} : { search_after: after }) }),
    });
    if (!response.ok) return undefined;
    const { hits } = (await response.json()) as { hits: { hits: readonly { sort: readonly [string, string] }[] } };
    ids.push(...hits.hits.map(({ sort: [id] }) => id));
    after = hits.hits.at(-1)?.sort;
    if (after === undefined) return ids;
  }
}

/** Describes which lines are missing, and the state of each stage that could hold them. */
async function describePipeline(indexed: ReadonlySet<string>): Promise<string> {
  const instances = machines.map(async (machine) => {
    const written = machine.writtenIds();
    const missing = written.flatMap((id, index) => (indexed.has(id) ? [] : [index + 1]));
    return {
      written: written.length,
      missing: missing.length,
      firstMissing: missing[0],
      lastMissing: missing.at(-1),
      unsentBytes: await machine.unsentBytes(),
    };
  });
  const routerStates = routers.map((router, index) => {
    const deadLetters = join(queueOf(index), 'refused-lines.json');
    return {
      queue: queueProgress(queueOf(index)),
      retryQueue: queueProgress(join(queueOf(index), 'postponed')),
      firstDeadLetter: existsSync(deadLetters) ? readFileSync(deadLetters, 'utf8').slice(0, 500) : null,
      lastLines: router?.lastLines,
    };
  });
  const health = await fetch(`${search?.url}/_cluster/health?level=indices`, { signal: AbortSignal.timeout(30_000) })
    .then((response) => response.json())
    .catch(String);
  return JSON.stringify({ instances: await Promise.all(instances), routers: routerStates, health }, null, 2);
}

const expectAllOnce = async () => {
  const written = machines.flatMap((machine) => machine.writtenIds());
  let found: readonly string[] = [];
  const allIndexed = async () => {
    found = (await idsInSearch()) ?? [];
    return found.length >= written.length;
  };
  await until('all lines to be indexed', allIndexed, { ...POLL_OPTIONS, intervalMs: 1000 }).catch(
    async (cause: unknown) => {
      throw new Error(`${cause}\n${await describePipeline(new Set(found))}`, { cause });
    },
  );
  expect(found.toSorted()).toEqual(written.toSorted());
  return written.length;
};

test('OpenSearch runs as an isolated single-node cluster', async () => {
  const getJson = async (path: string) => (await fetch(`${search?.url}${path}`)).json();
  expect(await getJson('/_cluster/health')).toMatchObject({ number_of_nodes: 1 });
  const { nodes } = (await getJson('/_nodes/settings?flat_settings=true')) as { nodes: object };
  expect(Object.values(nodes)).toMatchObject([
    { settings: { 'discovery.type': 'single-node', 'transport.port': '0' } },
  ]);
});

test.each([SEED])(
  'every line is indexed exactly once despite crashes, and writers never block: seed %d',
  async (seed) => {
    const random = createRandom(seed);
    const killAgent = async () => {
      const machine = random.pick(machines);
      await machine.endAgent('SIGKILL');
      await machine.startAgent();
    };
    const killRouter = async () => {
      const router = random.below(2);
      await endRouter(router, 'SIGKILL');
      await startRouter(router);
    };
    const stopRouter = async () => {
      const router = random.below(2);
      expect(await endRouter(router, 'SIGTERM')).toEqual([0, null]);
      await startRouter(router);
    };
    const events = [killSearch, killAgent, killAgent, killRouter, killRouter, stopRouter]
      .map((event) => ({ event, place: random.fraction() }))
      .toSorted((left, right) => left.place - right.place);
    for (const { event } of events) {
      const before = bytesReceived();
      const written = writeEverywhere(LINES, CHARACTERS);
      await until('lines to reach the routers', () => bytesReceived() > before + BYTES_BETWEEN_KILLS, POLL_OPTIONS);
      await event();
      await written;
    }

    // One router stays down, and the other's queue fills up before OpenSearch returns.
    await endRouter(1, 'SIGKILL');
    await writeEverywhere(LONG_LINES, LONG_CHARACTERS);
    const waitingBytes = () => queues().map(({ taken, searched }) => taken - searched)[0] ?? 0;
    await until('a full queue', () => waitingBytes() > 0.85 * QUEUE_BYTES_MAX, POLL_OPTIONS);
    await killAgent();
    const unsent = await Promise.all(machines.map((machine) => machine.unsentBytes()));
    expect(Math.max(...unsent)).toBeGreaterThan(0);
    await startSearch();
    await startRouter(1);
    const lines = await expectAllOnce();
    expect(lines).toBe(machines.length * (events.length * LINES + LONG_LINES));

    // Agents that lose their offsets resend everything, which must create no duplicates.
    const before = bytesReceived();
    for (const machine of machines) {
      await machine.endAgent('SIGTERM');
      machine.forgetPositions();
      await machine.startAgent();
    }
    const isSent = async () =>
      (await Promise.all(machines.map((machine) => machine.unsentBytes()))).every((bytes) => bytes === 0);
    await until('all lines sent again', isSent, POLL_OPTIONS);
    await until('the queues to drain', () => queues().every(({ taken, searched }) => taken === searched), POLL_OPTIONS);
    expect(bytesReceived() - before).toBeGreaterThan(machines.length * LONG_LINES * LONG_CHARACTERS);
    await expectAllOnce();
  },
  TEST_TIMEOUT_MS,
);
