/** Tests `picl-idp logs` and the runbook's saved searches against a real OpenSearch. */

import '../../../fixtures/mock-regions.ts';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { AGENT_FIELDS, LINE_FIELDS, LOGGER_FIELDS } from '../../../../app/platform/log-fields.ts';
import { toLogDocument } from '../../../../app/services/log-router/documents.ts';
import { createSearchClient, type SearchClient } from '../../../../app/services/log-router/search/client.ts';
import { environmentLogsCommand } from '../../../../cli/logs/command.ts';
import { VIEWS } from '../../../../cli/logs/views.ts';
import { until } from '../../../../tools/waiting.ts';
import { runInProcess } from '../../../support/cli/picl-idp.ts';
import { OPENSEARCH_START_TIMEOUT_MS, useOpenSearch } from '../../../support/opensearch.ts';
import { COUNTS, QUERIES, sampleLines, wordsOf } from './sample-lines.ts';

/** A unique instance id, because other test files share the server. */
const MACHINE = `i-${process.pid}-${Date.now()}`;
const NOW = Date.now();
const VALUES = {
  keyword: 'one word',
  text: 'some words',
  integer: 7,
  long: 2 ** 40,
  boolean: true,
  date: '2026-12-22T10:15:00.000Z',
  flat_object: { inner: 'value' },
} as const;

let url: string;
let client: SearchClient;

beforeAll(async () => {
  url = await useOpenSearch();
  client = createSearchClient({ url, sign: undefined, connectionsMax: 1 });
}, OPENSEARCH_START_TIMEOUT_MS);
afterAll(() => client?.close());

const logs = (...parameters: readonly string[]) =>
  runInProcess([environmentLogsCommand()], ['logs', ...parameters, '--url', url]);
const findMine = (...options: readonly string[]) => logs('find', '--machine', MACHINE, '--json', ...options);

/** Indexes a line as a router would. @returns the bulk item statuses */
async function send(line: { readonly [field: string]: unknown }, machine = MACHINE): Promise<readonly number[]> {
  const envelope = {
    machine,
    role: line['service'],
    region: 'us-east-1',
    release: '0123456789ab',
    file: 'a.log',
    offset: 0,
  };
  const frame = Buffer.from(JSON.stringify({ ...envelope, line: JSON.stringify(line) }));
  const { id, writtenAt, members } = toLogDocument({ frame, arrivedAt: NOW });
  return store(id, members, writtenAt);
}

async function store(id: string, members: object, writtenAt = NOW): Promise<readonly number[]> {
  const text = JSON.stringify(members);
  const response = await client.add([{ id, writtenAt, text, source: { frame: Buffer.from(text), arrivedAt: NOW } }]);
  return response.outcome === 'answered' ? response.items.map(({ status }) => status) : [];
}

const post = async (path: string, body?: object) => {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url + path, { method: 'POST', headers, body: JSON.stringify(body) });
  return response.json();
};
const refresh = () => post('/_refresh');

test('logs init creates the template and is idempotent', async () => {
  expect(await logs('init', 'prod')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^fields of lines: /m) });
  expect((await logs('init', 'prod')).stdout).toContain('fields of lines: up to date');
  expect(await client.hasTemplate()).toBe(true);
});

describe('the logs of a failed sign-up', () => {
  const lines = sampleLines(NOW);
  beforeAll(async () => {
    for (const line of lines) expect(await send(line)).toEqual([201]);
    await refresh();
  });

  test.each(QUERIES)('$ask: matches the same lines as in files', async ({ ask: question, finds }) => {
    const { stdout } = await findMine(...wordsOf(question));
    const found = stdout
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line).id);
    expect(found).toEqual(finds.map((index) => lines[index]?.['id']));
  });

  test.each(COUNTS)('$ask: gives the same counts as in files', async ({ ask: question, prints }) => {
    const { stdout } = await logs('find', '--machine', MACHINE, ...wordsOf(question));
    expect(stdout).toBe(prints);
  });

  test("without matches, reports the source's newest line regardless of its age", async () => {
    const { stderr } = await findMine('--errno', '999', '--since', '1s');
    expect(stderr).toContain(`the newest is from ${lines.at(-1)?.['time']}`);
  });

  test('a duplicate line is indexed only once', async () => {
    expect(await send(lines[0] ?? {})).toEqual([409]);
    await refresh();
    expect((await findMine('--request', 'before-1')).stdout).toMatch(/^[^\n]*"before-1"[^\n]*\n$/);
  });

  test.each(VIEWS)('the saved search $id finds lines and counts them by $countBy', async ({ query, countBy }) => {
    const own = { term: { machine: MACHINE } };
    const counts = countBy.map((field) => [field, { terms: { field, missing: field === 'errno' ? 0 : undefined } }]);
    const { hits, aggregations } = await post('/picl-idp-lines/_search', {
      query: { bool: { filter: [own, { query_string: { query } }] } },
      aggs: Object.fromEntries(counts),
    });
    expect(hits.total.value).toBeGreaterThan(0);
    expect(Object.keys(aggregations).sort()).toEqual([...countBy].sort());
  });
});

test('logs search can list, query and delete an index', async () => {
  const day = 'picl-idp-lines-2020.02.02';
  const old = Date.parse('2020-02-02T12:00:00Z');
  expect(await store(`${MACHINE}-old`, { time: new Date(old).toISOString() }, old)).toEqual([201]);
  const table = await logs('search', 'prod', 'GET', '_cat/indices/picl-idp-lines-*?h=index&s=index');
  expect(table).toMatchObject({ code: 0, stdout: expect.stringMatching(`^${day}\n`) });
  const body = '{"query":{"match_all":{}}}';
  expect((await logs('search', 'prod', 'POST', `/${day}/_count`, '--body', body)).stdout).toContain('"count": ');
  expect((await logs('search', 'prod', 'DELETE', day)).stdout).toBe('{\n  "acknowledged": true\n}\n');
  expect(await logs('search', 'prod', 'DELETE', day)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`responded to DELETE /${day} with 404`),
  });
});

describe('every log field', () => {
  const fields = Object.entries({ ...LINE_FIELDS, ...AGENT_FIELDS, ...LOGGER_FIELDS }).filter(
    ([name]) => !['id', 'time', 'machine'].includes(name),
  );
  const lineWith = (sample: (type: keyof typeof VALUES) => unknown, id: string) => {
    const line: Record<string, unknown> = { id, time: new Date(NOW).toISOString() };
    const err: Record<string, unknown> = {};
    for (const [name, { type }] of fields) {
      if (name.startsWith('err.')) err[name.slice('err.'.length)] = sample(type);
      else line[name] = sample(type);
    }
    return { ...line, err };
  };

  test('is searchable by value', async () => {
    const machine = `${MACHINE}-fields`;
    const line = lineWith((type) => VALUES[type], machine);
    expect(await store(machine, { ...line, machine })).toEqual([201]);
    await refresh();
    const lost: string[] = [];
    for (const [name, { type }] of fields) {
      const path = type === 'flat_object' ? `${name}.inner` : name;
      const value = type === 'flat_object' ? VALUES[type].inner : VALUES[type];
      const filter = [{ term: { machine } }, { match: { [path]: value } }];
      if ((await post('/picl-idp-lines/_count', { query: { bool: { filter } } })).count !== 1) lost.push(name);
    }
    expect(lost).toEqual([]);
  });

  test('tolerates wrong types and overlong values, and unknown fields are accepted', async () => {
    const line = lineWith(
      (type) => (type === 'keyword' || type === 'text' ? 'x'.repeat(40_000) : 'no such value'),
      'odd',
    );
    // Skip the object field: it must hold an object, which the logger's types guarantee.
    const odd = Object.fromEntries(Object.entries(line).filter(([name]) => name !== 'figures'));
    expect(await store(`${MACHINE}-odd`, { ...odd, unheardOf: { of: [1, 'two'] } })).toEqual([201]);
  });
});

test('logs tail prints each new line once, until Ctrl-C', async () => {
  const machine = `${MACHINE}-tail`;
  const printed: string[] = [];
  const { log } = console;
  console.log = (line: string) => void printed.push(line);
  try {
    const following = environmentLogsCommand().parseAsync(['tail', '--machine', machine, '--url', url], {
      from: 'user',
    });
    for (const msg of ['first', 'second']) {
      await send(
        { service: 'webhead', id: `${machine}-${msg}`, time: new Date().toISOString(), level: 30, msg },
        machine,
      );
      await until(msg, () => printed.some((line) => line.includes(msg)));
    }
    process.emit('SIGINT');
    await following;
  } finally {
    console.log = log;
  }
  expect(printed).toHaveLength(2);
});
