/** The `logs.lag` benchmark: the delay from writing a log line until it is searchable in OpenSearch. */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { createSegmentWriter } from '../../../app/platform/log/log-segments.ts';
import { missingForCassandra } from '../../../cli/cassandra/jars.ts';
import { logIndexTemplate } from '../../../cli/logs/template.ts';
import { startOpenSearch } from '../../opensearch/server.ts';
import { createTestCa, makeFolders, startAgent, unpackPrograms } from '../../rigs/log-agent.ts';
import { type Benchmark, repeatRounds } from '../benchmark.ts';
import type { Workbench } from '../workbench.ts';
import { startRouter } from './router.ts';
import { generateLines, type SampleLine } from './sample-lines.ts';

const ROUTER_CORE = 0;
const LINES_PER_SECOND = 2000;
const LINES = 30_000;
/** Every nth line is sampled. */
const SAMPLE_EVERY = 20;
const WRITE_EVERY_MS = 10;
const POLL_INTERVAL_MS = 100;
/** Roughly the router's batching delay. */
const BULK_EVERY_MS = 250;
const QUANTILE = 0.99;
const INDEX = `picl-idp-lines-${new Date().toISOString().slice(0, 10).replaceAll('-', '.')}`;

/** Compares a log agent, the log router and a real OpenSearch on one host with lines sent directly to OpenSearch. */
export const logsLag: Benchmark = {
  name: 'logs.lag',
  targetRatio: 3,
  lowerIsBetter: true,
  // Like Cassandra, OpenSearch needs Java and Maven.
  missing: missingForCassandra,
  run: async (bench) => {
    const searchUrl = await setUpOpenSearch(bench);
    const write = await startPipeline(bench, searchUrl);
    // Warm up the pipeline.
    await measureLag(bench, { searchUrl, write, prefix: 'first', lines: LINES / 2 });
    let round = 0;
    const result = await repeatRounds(bench, async () => {
      round += 1;
      const value = await measureLag(bench, { searchUrl, write, prefix: `whole${round}`, lines: LINES });
      const bulk = startBulkSender(searchUrl);
      const baseline = await measureLag(bench, { searchUrl, write: bulk.write, prefix: `bare${round}`, lines: LINES });
      await bulk.end();
      return { value, baseline };
    });
    return { ...result, unit: 's' };
  },
};

async function setUpOpenSearch(bench: Workbench): Promise<string> {
  const { url, stop } = await startOpenSearch(join(bench.folder, 'search'));
  bench.addCleanup(stop);
  await sendRequest(`${url}/_index_template/picl-idp-lines`, 'PUT', logIndexTemplate({ machines: 1 }));
  // Create the index now, because an auto-created index is briefly unsearchable.
  await sendRequest(`${url}/${INDEX}`, 'PUT', {});
  return url;
}

/** @returns a function that writes a log line as a service would */
async function startPipeline(bench: Workbench, searchUrl: string): Promise<(line: SampleLine) => void> {
  await unpackPrograms();
  const ca = await createTestCa();
  const port = await startRouter(bench, {
    searchUrl,
    certificate: await ca.writeRouterSecret(bench.folder),
    core: ROUTER_CORE,
  });
  const folders = makeFolders(bench.folder);
  const agent = await startAgent({ folders, secret: await ca.writeAgentSecret(bench.folder), port });
  bench.addCleanup(() => agent.end('SIGKILL'));
  const folder = join(folders.segments, 'webhead');
  await mkdir(folder);
  const onDropped = (lines: number) => bench.fail(new Error(`${lines} lines could not be written`));
  const write = createSegmentWriter({ folder, onDropped });
  return ({ text }) => write(`${text}\n`);
}

/** Sends lines directly to OpenSearch in periodic bulk requests. */
function startBulkSender(searchUrl: string) {
  let bulkEntries: string[] = [];
  const stopController = new AbortController();
  const send = async () => {
    while (!stopController.signal.aborted) {
      const body = bulkEntries.join('');
      bulkEntries = [];
      if (body !== '') await sendRequest(`${searchUrl}/_bulk?filter_path=errors`, 'POST', body);
      await wait(BULK_EVERY_MS);
    }
  };
  const sendLoop = send();
  return {
    write: ({ id, text }: SampleLine) =>
      void bulkEntries.push(`{"create":{"_index":"${INDEX}","_id":"${id}"}}\n${text}\n`),
    end: () => {
      stopController.abort();
      return sendLoop;
    },
  };
}

interface Load {
  readonly searchUrl: string;
  readonly write: (line: SampleLine) => void;
  readonly prefix: string;
  readonly lines: number;
}

/** Writes lines at a fixed rate, and polls until all sampled lines are found. @returns the p99 lag in seconds */
async function measureLag(bench: Workbench, { searchUrl, write, prefix, lines }: Load): Promise<number> {
  const sampleLines = generateLines(prefix, bench.count(lines));
  const pendingWriteTimes = new Map<string, number>();
  const lags: number[] = [];
  const writeAll = async () => {
    const startedAt = performance.now();
    for (let next = 0; next < sampleLines.length;) {
      const dueCount = Math.ceil(((performance.now() - startedAt) * LINES_PER_SECOND) / 1000);
      for (const line of sampleLines.slice(next, dueCount)) {
        if (next % SAMPLE_EVERY === 0) pendingWriteTimes.set(line.id, performance.now());
        write(line);
        next += 1;
      }
      await wait(WRITE_EVERY_MS);
    }
  };
  let isWritten = false;
  const writeLoop = writeAll().then(() => {
    isWritten = true;
  });
  while (!isWritten || pendingWriteTimes.size > 0) {
    await wait(POLL_INTERVAL_MS);
    for (const id of await findIds(searchUrl, [...pendingWriteTimes.keys()])) {
      lags.push((performance.now() - (pendingWriteTimes.get(id) ?? Number.NaN)) / 1000);
      pendingWriteTimes.delete(id);
    }
    bench.progress(`${prefix}: ${lags.length} of ${Math.ceil(sampleLines.length / SAMPLE_EVERY)} lines found`);
  }
  await writeLoop;
  return lags.toSorted((left, right) => left - right)[Math.floor(QUANTILE * lags.length)] ?? Number.NaN;
}

async function findIds(searchUrl: string, ids: readonly string[]): Promise<readonly string[]> {
  if (ids.length === 0) return [];
  const query = { query: { ids: { values: ids } }, size: ids.length, _source: false };
  const url = `${searchUrl}/${INDEX}/_search?filter_path=hits.hits._id`;
  const response = (await sendRequest(url, 'POST', query)) as { hits?: { hits: readonly { _id: string }[] } };
  return (response.hits?.hits ?? []).map(({ _id: id }) => id);
}

/** @throws on an unsuccessful status */
async function sendRequest(url: string, method: 'POST' | 'PUT', body: object | string): Promise<unknown> {
  const response = await fetch(url, {
    method,
    headers: { 'content-type': 'application/json' },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`OpenSearch responded with status ${response.status}: ${await response.text()}`);
  return response.json();
}
