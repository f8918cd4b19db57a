/** Tests the CloudWatch metrics that the router extracts from logs and reports about itself. */

import type { MetricDatum } from '@aws-sdk/client-cloudwatch';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { DAY_SECONDS } from '../../../../app/platform/durations.ts';
import { type PutMetrics, sendMetrics } from '../../../../app/services/log-router/metrics/send-metrics.ts';
import { openQueue, type Queue } from '../../../../app/services/log-router/queue/open-queue.ts';
import { envelope } from '../../../../tools/rigs/line-sender.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { until } from '../../../../tools/waiting.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const NOW = Date.parse('2026-12-22T12:00:00.000Z');
const RESTART = { figures: { 'restarts.worker': 1 } };
const log = pino({ level: 'silent' });

let folder = '';
let queue: Queue;
let calls: (readonly MetricDatum[])[];
let failures: number;
let now: number;
let put: PutMetrics;
let stop: () => Promise<void>;

beforeEach(async () => {
  folder = tempDir(memoryTmpdir());
  calls = [];
  failures = 0;
  now = NOW;
  put = async (data) => {
    failures -= 1;
    if (failures >= 0) throw new Error('not now');
    calls.push(data);
  };
  queue = await openQueue({ folder, bytesMax: 1e9, now: () => NOW - 90_000, log });
  const ending = new AbortController();
  const search = await queue.openReader('search');
  const reader = await queue.openReader('metrics', { isWaitedFor: false });
  const refusals = [2];
  const running = sendMetrics({
    reader,
    others: { search },
    takeRefusedCount: () => refusals.shift() ?? 0,
    name: 'log-router-1',
    put: (data) => put(data),
    sendIntervalMs: 0,
    now: () => now,
    signal: ending.signal,
    log,
  });
  stop = async () => {
    ending.abort();
    queue.wake();
    await running;
    await queue.close();
  };
});

afterEach(async () => {
  await stop();
});

const line = (fields: object, seconds = 0) =>
  Buffer.from(envelope({ id: crypto.randomUUID(), time: new Date(NOW + seconds * 1000).toISOString(), ...fields }));
const found = (name: string) => calls.flat().filter(({ MetricName }) => MetricName === name);

test('aggregates the metrics of all instances per minute', async () => {
  await queue.append([
    line({ figures: { 'restarts.worker': 1, 'restarts.stretcher': 2, 'requests.5xx': 9 } }),
    line({ figures: { 'restarts.worker': 4 } }, 59),
    line({ figures: { 'restarts.worker': 8 } }, 60),
    line({ figures: { 'requests.2xx': 8 } }, 120),
    line({ msg: 'no metrics' }),
  ]);
  await until('the metrics', () => found('ProcessesRestarted').length > 0);
  expect(found('ProcessesRestarted')).toEqual([
    {
      MetricName: 'ProcessesRestarted',
      Timestamp: new Date(NOW),
      Dimensions: [],
      StatisticValues: { SampleCount: 2, Sum: 7, Minimum: 3, Maximum: 4 },
    },
    {
      MetricName: 'ProcessesRestarted',
      Timestamp: new Date(NOW + 60_000),
      Dimensions: [],
      StatisticValues: { SampleCount: 1, Sum: 8, Minimum: 8, Maximum: 8 },
    },
  ]);
});

test('publishes Cassandra metrics per node, except lost hints, which are per region', async () => {
  const figures = { certificateDays: 59, volume: { mounted: true, usedPercent: 71 } };
  await queue.append([
    line({
      well: false,
      figures: { ...figures, node: 'ring-1', hintsNotKept: { '10.20.40.20': 5, '10.21.40.20': 1 } },
    }),
    line({ well: true, figures: { ...figures, node: 'ring-2', volume: null } }),
  ]);
  await until('the metrics', () => found('HintsNotKept').length > 0);
  const nodeAndMaximum = ({ Dimensions, StatisticValues }: MetricDatum) => [
    Dimensions?.[0]?.Value,
    StatisticValues?.Maximum,
  ];
  expect(found('NodeWell').map(nodeAndMaximum)).toEqual([
    ['ring-1', 0],
    ['ring-2', 1],
  ]);
  expect(found('CertificateDays').map(nodeAndMaximum)).toEqual([
    ['ring-1', 59],
    ['ring-2', 59],
  ]);
  expect(found('VolumeUsedPercent').map(nodeAndMaximum)).toEqual([['ring-1', 71]]);
  expect(found('HintsNotKept').map(nodeAndMaximum)).toEqual([[undefined, 6]]);
});

test('losses that are reported late are sent without a timestamp, so that their alarms see them', async () => {
  await queue.append([
    line({ lostLines: 12 }, -5 * 3600),
    line({ lostLines: 1 }, -20 * DAY_SECONDS),
    line({ figures: { hintsNotKept: { '10.20.40.20': 5 } } }, -5 * 3600),
  ]);
  await until('the metrics', () => found('HintsNotKept').length > 0);
  const sent = [...found('LinesLost'), ...found('HintsNotKept')];
  expect(sent.map(({ Timestamp, StatisticValues }) => [Timestamp, StatisticValues?.Sum])).toEqual([
    [undefined, 13],
    [undefined, 5],
  ]);
});

test('a line from the future is counted in the current minute', async () => {
  await queue.append([line(RESTART, 30 * DAY_SECONDS)]);
  await until('the metric', () => found('ProcessesRestarted').length > 0);
  expect(found('ProcessesRestarted')).toMatchObject([{ Timestamp: new Date(NOW) }]);
});

test('a metric that becomes too old during an outage of CloudWatch is dropped, and newer ones are sent', async () => {
  const accept = put;
  put = async (data) => {
    if (now > NOW || data.every(({ Timestamp }) => Timestamp === undefined)) return accept(data);
    now += 2 * DAY_SECONDS * 1000;
    throw new Error('not now');
  };
  await queue.append([line(RESTART, -12 * DAY_SECONDS), line(RESTART)]);
  await until('the metric', () => found('ProcessesRestarted').length > 0);
  expect(found('ProcessesRestarted')).toMatchObject([{ Timestamp: new Date(NOW) }]);
});

test("a batch that CloudWatch rejects as invalid blocks neither the router's own metrics nor later ones", async () => {
  const accept = put;
  let rejections = 0;
  put = async (data) => {
    if (!data.some(({ MetricName }) => MetricName === 'NodeWell')) return accept(data);
    calls = [];
    rejections += 1;
    throw Object.assign(new Error('invalid'), { name: 'InvalidParameterValueException' });
  };
  await queue.append([line({ well: true, figures: { node: 'ring-1' } })]);
  await until("the router's own metrics", () => rejections > 0 && found('OldestWait').length > 0);
  await queue.append([line(RESTART)]);
  await until('the later metric', () => found('ProcessesRestarted').length > 0);
  expect(rejections).toBe(1);
});

test('sends a backlog in batches, each data point once, even if a call fails', async () => {
  const sent = () => found('ProcessesRestarted');
  put = async (data) => {
    if (data.length > 1000) throw new Error('CloudWatch takes 1,000 data in a call');
    if (sent().length === 900 && failures++ === 0) throw new Error('not now');
    calls.push(data);
  };
  const minutes = Array.from({ length: 2000 }, (_, minute) => line(RESTART, -60 * minute));
  await queue.append(minutes);
  await until('all data points', () => sent().length >= 2000);
  expect(new Set(sent().map(({ Timestamp }) => Timestamp?.getTime())).size).toBe(2000);
  expect(sent()).toHaveLength(2000);
});

test('reports queue lag and rejected lines, even after a failed call', async () => {
  failures = 1;
  await queue.append([Buffer.from('abc')]);
  await until('a call', () => found('OldestWait').some(({ Value }) => Value !== 0));
  expect(found('LinesRefused')[0]).toMatchObject({ Value: 2, Dimensions: [{ Name: 'Router', Value: 'log-router-1' }] });
  expect(found('OldestWait').at(-1)).toMatchObject({ Value: 90, Unit: 'Seconds' });
});
