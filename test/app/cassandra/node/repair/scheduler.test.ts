/** Tests the tracking of scheduled repairs and the daily Paxos repair. */

import { beforeEach, expect, test } from '@jest/globals';
import {
  type JmxRequest,
  type ManagementClient,
  ManagementError,
} from '../../../../../app/cassandra/node/management/client.ts';
import { readRepairMetrics } from '../../../../../app/cassandra/node/repair/records.ts';
import { createRepairScheduler, isPaxosRepairDue } from '../../../../../app/cassandra/node/repair/scheduler.ts';
import { HOUR_MS } from '../../../../../app/platform/durations.ts';
import type { Log } from '../../../../../app/platform/log/log.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

const MIDNIGHT = Date.parse('2026-12-22T00:00:00Z');
const MEMBERS = ['198.18.1.1', '198.18.1.2', '198.18.2.1'];
const SILENT = { info: () => undefined, warn: () => undefined } as unknown as Log;

let folder = '';
beforeEach(() => {
  folder = tempDir();
});

/** Creates a scheduler with a fake Cassandra. */
function node({ now = MIDNIGHT }: { now?: number } = {}) {
  const cassandra = {
    isUp: true,
    /** Undefined if automatic repair is disabled. */
    rounds: undefined as { running: number; failed: number; counted: number } | undefined,
    /** The state of the Paxos repair. */
    repair: ['IN_PROGRESS'] as readonly string[] | null,
    begun: 0,
    now,
  };
  const ofRounds = (mbean: string): unknown => {
    if (cassandra.rounds === undefined) throw new ManagementError('REFUSED', mbean);
    const { running, failed, counted } = cassandra.rounds;
    if (mbean.endsWith('=RepairTurnMyTurn')) return { Count: counted };
    if (mbean.endsWith('=RepairsInProgress')) return { Value: running };
    return mbean.endsWith('=FailedTokenRangesCount') ? { Value: failed } : { Value: 0, Count: 0 };
  };
  const answer = ({ request }: JmxRequest<unknown>): unknown => {
    const { mbean, operation } = request as { readonly mbean: string; readonly operation?: string };
    if (operation === 'repairAsync') {
      cassandra.begun += 1;
      return 7;
    }
    if (operation === 'getParentRepairStatus') return cassandra.repair;
    if (mbean === 'java.lang:type=Runtime') return { StartTime: 1 };
    if (mbean.endsWith('StorageService')) {
      return { EndpointToHostId: Object.fromEntries(MEMBERS.map((one) => [one, one])), Keyspaces: ['picl_claims'] };
    }
    return ofRounds(mbean);
  };
  const management = {
    request: async (...questions: readonly JmxRequest<unknown>[]) => {
      if (!cassandra.isUp) throw new ManagementError('UNREACHABLE', 'nobody answers');
      return questions.map((question) => question.resultSchema.parse(answer(question)));
    },
  } as unknown as ManagementClient;
  const keep = createRepairScheduler({
    management,
    dataFolder: folder,
    log: SILENT,
    address: '198.18.1.2',
    now: () => cassandra.now,
  });
  return { cassandra, keep, figures: () => readRepairMetrics(folder, cassandra.now) };
}

test('records a scheduled round once it has finished, even across a sidecar restart', async () => {
  const { cassandra, keep, figures } = node();
  cassandra.rounds = { running: 0, failed: 0, counted: 0 };
  await keep();
  await keep();
  expect(await figures()).toEqual({ rows: null, decisions: null, days: 0 });
  // The round is counted but not yet reported as running.
  cassandra.rounds = { running: 0, failed: 0, counted: 1 };
  await keep();
  cassandra.rounds = { running: 1, failed: 0, counted: 1 };
  await keep();
  expect(await figures()).toMatchObject({ rows: null });
  cassandra.rounds = { running: 0, failed: 0, counted: 1 };
  await keep();
  await keep();
  expect(await figures()).toMatchObject({ rows: '2026-12-22T00:00:00.000Z' });
  const later = node({ now: MIDNIGHT + HOUR_MS });
  later.cassandra.rounds = cassandra.rounds;
  await later.keep();
  await later.keep();
  expect(await figures()).toMatchObject({ rows: '2026-12-22T00:00:00.000Z' });
});

test('does not count an incomplete round', async () => {
  const { cassandra, keep, figures } = node();
  cassandra.rounds = { running: 0, failed: 2, counted: 1 };
  await keep();
  await keep();
  cassandra.now += 8 * 24 * HOUR_MS;
  expect(await figures()).toEqual({ rows: null, decisions: null, days: 8 });
});

test("runs one Paxos repair in the node's time slot, and retries a failure after ten minutes", async () => {
  const { cassandra, keep, figures } = node();
  await keep();
  expect(cassandra.begun).toBe(0);
  cassandra.now = MIDNIGHT + 8 * HOUR_MS;
  await keep();
  await keep();
  expect(cassandra.begun).toBe(1);
  cassandra.repair = ['FAILED', 'a replica is down'];
  await keep();
  await keep();
  expect(cassandra.begun).toBe(1);
  cassandra.now += 600_000;
  await keep();
  cassandra.repair = ['COMPLETED', 'well'];
  await keep();
  expect(cassandra.begun).toBe(2);
  expect(await figures()).toMatchObject({ decisions: '2026-12-22T08:10:00.000Z' });
  cassandra.now += HOUR_MS;
  await keep();
  expect(cassandra.begun).toBe(2);
});

test('retries after Cassandra did not respond', async () => {
  const { cassandra, keep } = node({ now: MIDNIGHT + 8 * HOUR_MS });
  cassandra.isUp = false;
  await keep();
  cassandra.isUp = true;
  await keep();
  expect(cassandra.begun).toBe(1);
});

test('assigns each moment of the day to exactly one node', () => {
  for (let hour = 0; hour < 24; hour += 0.5) {
    const now = MIDNIGHT + hour * HOUR_MS;
    const turns = MEMBERS.filter((address) =>
      isPaxosRepairDue({ now, address, members: MEMBERS.toReversed(), last: undefined }),
    );
    expect(turns).toEqual([MEMBERS[Math.floor(hour / 8)]]);
  }
  expect(isPaxosRepairDue({ now: MIDNIGHT, address: '198.18.9.9', members: MEMBERS, last: undefined })).toBe(false);
});
