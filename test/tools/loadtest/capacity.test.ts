/** The load test's answer to how many users a target serves, and the mix of today's Firefox behind it. */

import '../../fixtures/mock-regions.ts';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { SCENARIOS } from '../../../app/loadtest/plan.ts';
import { MIXES } from '../../../regions/traffic.ts';
import { type CapacityRun, describeCapacity, estimateCapacity } from '../../../tools/loadtest/capacity.ts';
import { chooseMix } from '../../../tools/loadtest/profiles.ts';
import type { Verdict } from '../../../tools/loadtest/result.ts';
import { boxTarget } from '../../../tools/loadtest/targets/local.ts';
import { priceUsers } from '../../../tools/loadtest/variants.ts';

const criterion = (id: number, verdict: Verdict) => ({ id, verdict, name: '', measured: null, target: '', reason: '' });
const RUN: CapacityRun = {
  mixName: 'today',
  scale: 0.005,
  criteria: [criterion(7, 'not-measurable'), criterion(8, 'pass')],
  requestNames: Object.keys(MIXES.today.requests),
  cpu: [
    { role: 'webhead', cores: 0.1 },
    { role: 'webhead', cores: 0.1 },
    { role: 'syncstorage', cores: 0.2, utilization: 0.3 },
    { role: 'mail-sink', cores: 0.5 },
  ],
};

describe('the capacity', () => {
  test('of a box is limited by its busiest thread, including its waits for the disk, and is rounded down', () => {
    expect(estimateCapacity(RUN, 2)).toMatchObject({
      usersSent: 10_000,
      users: 16_000,
      limits: [
        { name: 'the one thread of syncstorage', users: 16_000 },
        { name: 'the 2 cores', users: 25_000 },
      ],
    });
  });

  test('of a box is limited by its cores if all services together fill them first', () => {
    const capacity = estimateCapacity({ ...RUN, cpu: [...RUN.cpu, { role: 'webhead', cores: 1.6 }] }, 2);
    const price = { of: 'a box', dollarsAMonth: 60, dollarsPerThousandUsers: 12 };
    expect(describeCapacity({ ...capacity, storedGb: 25, price })).toEqual([
      "This target serves about 5,000 users with today's mix. The limit is the 2 cores.",
      'That is extrapolated to 50 % utilization from the busiest hour of 10,000 users.',
      'Their Sync data needs about 25 GB of disk.',
      'A thousand users cost $12.00 a month: $60 for a box.',
    ]);
  });

  test('of an environment is limited by its busiest instance, and never by a generator', () => {
    const cpu = [
      { role: 'cassandra', cores: 0.5, utilization: 0.125 },
      { role: 'cassandra', cores: 1, utilization: 0.25 },
      { role: 'generator', cores: 1.8, utilization: 0.9 },
    ];
    expect(estimateCapacity({ ...RUN, mixName: '2013', scale: 1, cpu }, undefined).limits).toEqual([
      { name: 'the CPU of the busiest cassandra instance', utilization: 0.25, users: 4_000_000 },
    ]);
  });

  test.each<[Partial<CapacityRun>, string]>([
    [{ criteria: [criterion(8, 'fail')] }, 'criterion for errors'],
    [{ criteria: [criterion(8, 'invalid')] }, 'criterion for errors'],
    [{ criteria: [criterion(7, 'fail'), criterion(8, 'pass')] }, 'latency limits'],
    [{ cpu: [] }, 'shows its CPU limits'],
  ])('is unknown for %j', (change, reason) => {
    const { users, whyUnknown } = estimateCapacity({ ...RUN, ...change }, 2);
    expect([users, whyUnknown]).toEqual([null, expect.stringContaining(reason)]);
  });

  test('of a box is priced with a volume on which its Sync data can be backed up', () => {
    const price = (storedGb: number) =>
      priceUsers({ ...boxTarget(), hostCores: 2 }, { ...estimateCapacity(RUN, 2), users: 10_000, storedGb });
    expect(price(50)?.of).toBe('dev on a c7g.large with 140 GiB and backups');
    expect(() => price(200)).toThrow('needs a volume of 559 GiB, and a box has at most 500');
  });

  test('names the requests that the target could not receive', () => {
    const requestNames = RUN.requestNames.filter((name) => !name.startsWith('tabs-'));
    expect(describeCapacity(estimateCapacity({ ...RUN, requestNames }, 2))).toContain(
      'It leaves out the requests that this target could not receive: tabs-write, tabs-read.',
    );
  });
});

describe('the mixes', () => {
  test('every request of today has a scenario', async () => {
    expect(SCENARIOS).toEqual(expect.arrayContaining(Object.keys((await chooseMix(' Today')).mix ?? { none: 0 })));
  });

  test('an unknown name is rejected', () =>
    expect(chooseMix('2014')).rejects.toThrow('--mix: got "2014", allowed: 2013, today or an existing JSON file'));

  test('every size is that of a recorded request, within 2 %', () => {
    type Recording = { events: Record<string, { requests: Record<string, [number, number, number]> }> };
    const { events }: Recording = JSON.parse(readFileSync('tools/bench/traffic/recording.json', 'utf8'));
    const recorded = Object.values(events).flatMap(({ requests }) => Object.values(requests));
    const isNear = (left: number, right: number) => Math.abs(left / right - 1) <= 0.02;
    const unrecorded = Object.values(MIXES)
      .flatMap(({ requests }) => Object.entries(requests))
      .filter(([, kind]) =>
        recorded.every(
          ([, sent, received]) => !isNear(sent, kind.requestBytes) || !isNear(received, kind.responseBytes),
        ),
      );
    expect(unrecorded).toEqual([]);
  });
});
