/** Log lines that are built to crash or stall a reader of the queue. Readers parse them, so this also covers lines that are already queued. */

import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { isJsonTooDeep } from '../../../../app/platform/text/json-depth.ts';
import { toLogDocument } from '../../../../app/services/log-router/documents.ts';
import { createMetricAggregator } from '../../../../app/services/log-router/metrics/log-metrics.ts';

const NOW = Date.parse('2026-12-23T08:00:00.000Z');
const nested = (depth: number, inner = '') => '['.repeat(depth) + inner + ']'.repeat(depth);
const read = (frame: string) => toLogDocument({ frame: Buffer.from(frame), arrivedAt: NOW });
const readLine = (line: string) => read(JSON.stringify({ machine: 'i-1', line }));

function metricsOf(...lines: readonly string[]) {
  const figures = createMetricAggregator(() => NOW);
  for (const line of lines) figures.add(readLine(line));
  return figures.data().map(({ MetricName, StatisticValues }) => [MetricName, StatisticValues?.Sum]);
}

test('a line keeps its fields, and what is nested more than 16 levels deep becomes text', () => {
  const { members } = readLine(`{"a":${nested(20_000, '"]"')},"msg":"kept"}`);
  expect(members['msg']).toBe('kept');
  expect(JSON.stringify(members['a'])).toBe(nested(15, JSON.stringify(nested(19_985, '"]"'))));
});

test('the same holds for the envelope', () => {
  const { members } = read(`{"machine":${nested(20_000)},"line":"kept"}`);
  expect(members['msg']).toBe('kept');
  expect(JSON.stringify(members['machine'])).toBe(nested(15, JSON.stringify(nested(19_985))));
});

test('a deeply nested line that was cut off is kept as a message', () => {
  const line = `{"a":${'['.repeat(20_000)}`;
  expect(readLine(line).members['msg']).toBe(line);
});

test.each(['at', 'file', 'severity'])('an envelope whose %s cannot be converted to text is read', (field) => {
  const { members, writtenAt } = read(`{"${field}":{"toString":1,"valueOf":1},"line":"kept"}`);
  expect([members['msg'], members['level'], writtenAt]).toEqual(['kept', 30, NOW]);
});

test('an id of more than 512 bytes, which OpenSearch rejects, is replaced', () => {
  expect(readLine(JSON.stringify({ id: '€'.repeat(171) })).id).toMatch(/^[\w-]{43}$/);
});

test('values and node names that CloudWatch would reject are left out, so that it accepts the other metrics', () => {
  const ofNode = (node: string) => JSON.stringify({ figures: { node, certificateDays: 1 } });
  const invalid = ['{"lostLines":1e999}', '{"lostLines":1e300}', '{"lostLines":1e-300}'];
  const lines = [...invalid, ofNode('n'.repeat(2000)), ofNode('\u0000'), ofNode(' '), '{"lostLines":2}'];
  expect(metricsOf(...lines)).toEqual([['LinesLost', 2]]);
});

test('a very long name with many numbers below it is skipped', () => {
  const line = `{"lostLines":3,"figures":{"restarts.${'x'.repeat(400_000)}":[${'1,'.repeat(200_000)}1]}}`;
  expect(metricsOf(line)).toEqual([['LinesLost', 3]]);
});

test('any envelope becomes a document of bounded depth that can be serialized and counted', async () => {
  const names = ['at', 'file', 'severity', 'time', 'id', 'figures', 'node', 'lostLines', 'well'];
  const name = fc.constantFrom(...names, '__proto__', 'constructor', 'toString', 'valueOf', 'toJSON');
  const objectOf = (value: fc.Arbitrary<string>) =>
    fc.array(fc.tuple(name, value), { maxLength: 4 }).map((fields) => fields.map(([key, text]) => `"${key}":${text}`));
  const leaf = fc.oneof(fc.json({ maxDepth: 1 }), fc.constantFrom('1e999', nested(17), nested(20_000)));
  const fields = objectOf(
    fc.oneof(
      leaf,
      objectOf(leaf).map((inner) => `{${inner}}`),
    ),
  );
  await fc.assert(
    fc.property(fields, fields, fc.boolean(), (origin, own, isJson) => {
      const document = read(`{${[...origin, `"line":${JSON.stringify(isJson ? `{${own}}` : 'text')}`]}}`);
      createMetricAggregator(() => NOW).add(document);
      expect(isJsonTooDeep(JSON.stringify(document.members), 16)).toBe(false);
    }),
  );
});
