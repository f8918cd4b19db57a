/** Tests the replication lag probe for MySQL with a scripted replica. */

import { expect, test } from '@jest/globals';
import { probeMysql } from '../../../app/loadtest/store/mysql-probe.ts';

/** @param reads for each poll, the local time and the writer's time in the replica, in ms. */
async function samplesOf(writer: string, reads: [now: number, written: number][]) {
  const stop = new AbortController();
  const samples: unknown[] = [];
  let now = 0;
  let written = 0;
  const read = async () => {
    [now, written] = reads.shift() ?? [now, written];
    if (reads.length === 0) stop.abort();
    return { region: writer, epoch: 0, micros: written * 1000 };
  };
  await probeMysql(
    {
      read,
      region: 'west',
      now: () => now,
      onSample: ({ at, ms, arrived }) => samples.push([at, ms, arrived ?? true]),
    },
    stop.signal,
  );
  return samples;
}

test('reports each second once, also those that a partition delayed or still holds back', async () =>
  expect(
    await samplesOf('east', [
      [990, 900],
      [1990, 1950],
      [3000, 1950],
      [3990, 3900],
      [6500, 3900],
    ]),
  ).toEqual([
    [1950, 40, true],
    [2000, 1990, true],
    [3900, 90, true],
    [4000, 2500, false],
  ]));

test("reports nothing in the writer's region", async () =>
  expect(
    await samplesOf('west', [
      [990, 900],
      [9000, 1950],
    ]),
  ).toEqual([]));
