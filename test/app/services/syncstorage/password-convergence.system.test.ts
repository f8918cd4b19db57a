/** Plays the same seeded stories under the rules of 0.10.0, with the longer lease, and with the passwords' dates too. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../app/platform/durations.ts';
import { SEED } from '../../../support/seed.ts';
import { type Ending, HISTORY_DAYS, play, STORIES, type Story } from './support/password-stories.ts';
import { steppedWaitClock } from './support/stepped-device.ts';
import { openStorageService, START } from './support/storage-service.ts';

jest.setTimeout(3_600_000);

const STORY_COUNT = Number(process.env['FUZZ_CASES'] ?? 300);

function open(passwordHistoryDays: number | undefined) {
  const clock = { ms: START };
  return openStorageService({ clock, waitClock: steppedWaitClock(clock), passwordHistoryDays });
}
const undated = open(undefined);
const dated = open(HISTORY_DAYS);
afterAll(() => Promise.all([undated.close(), dated.close()]));

/** One login's endings. */
interface Comparison extends Record<'before' | 'withLease' | 'now', Ending> {
  readonly story: string;
  readonly deviceCount: number;
}

/** Without dates and sessions, the service follows the rules of 0.10.0. */
async function compare(story: Story): Promise<Comparison[]> {
  const before = await play(story, { service: undated, hasSessions: false });
  const withLease = await play(story, { service: undated, hasSessions: true });
  const endings = await play(story, { service: dated, hasSessions: true });
  return endings.map((now, index) => ({
    story: JSON.stringify(story),
    deviceCount: story.deviceCount,
    before: before[index] as Ending,
    withLease: withLease[index] as Ending,
    now,
  }));
}

/** The server cannot tell such a login's unsent change from an outdated password. */
function mayLoseToDate({ unsentChanges, recentUploads, isNewestInHistory }: Ending): boolean {
  return unsentChanges > 0 && recentUploads > 0 && isNewestInHistory;
}

/**
 * A takeover let the second device win, which was right if that had the newer password. A date is certain to replace
 * that luck only for a single, uploaded change and two devices. After a conflict it is too late, and a third device can
 * send the outdated password back with an ordinary timestamp.
 */
function wasSavedByTakeover({ withLease, now, deviceCount }: Comparison): boolean {
  const mustWinByDate = deviceCount === 2 && now.unsentChanges === 0 && now.recentUploads === 1;
  return !withLease.isRight && !mustWinByDate;
}

const comparisons: Comparison[] = [];
beforeAll(async () => {
  for (const story of await fc.sample(STORIES, { seed: SEED, numRuns: STORY_COUNT }))
    comparisons.push(...(await compare(story)));
});

test('dates lose a password only if its login also had an unsent change, and the history then has it', () => {
  const worse = comparisons.filter(({ withLease, now }) => withLease.isRight && !now.isRight);
  expect(worse.filter(({ now }) => !mayLoseToDate(now))).toEqual([]);
});

test('no other story ends worse than under the earlier rules, unless a takeover had let the newer password win', () => {
  const worse = comparisons.filter(({ before, now }) => before.isRight && !now.isRight);
  expect(worse.filter((each) => !mayLoseToDate(each.now) && !wasSavedByTakeover(each))).toEqual([]);
  const better = comparisons.filter(({ before, now }) => !before.isRight && now.isRight);
  expect(better.length).toBeGreaterThan(2 * worse.length);
});

const upload = { kind: 'change and sync', device: 0, login: 'bank' } as const;
const unsent = { kind: 'change', device: 0, login: 'bank' } as const;
const reset = { kind: 'reset password' } as const;
const sync = (device: number) => ({ kind: 'sync', device }) as const;
const stall = (device: number) =>
  [
    { kind: 'send', device, requests: 10 },
    { kind: 'wait', ms: 2 * MINUTE_MS },
  ] as const;

test.each<[string, Story['steps'], readonly boolean[]]>([
  ['the outdated device syncs first', [upload, reset, sync(1)], [false, false, true]],
  ['the current device syncs first', [upload, reset, sync(0)], [true, true, true]],
  ['the first device has an unsent change', [unsent, reset, sync(0)], [true, true, true]],
  ['that device stalls', [unsent, reset, ...stall(0), sync(1)], [false, true, true]],
  ['the outdated device stalls', [upload, reset, ...stall(1), sync(0)], [true, false, true]],
  ['it stalls, and the other one has an unsent change', [unsent, reset, ...stall(1), sync(0)], [true, false, false]],
  ['an unsent change follows an uploaded one', [upload, sync(1), unsent, reset, sync(0)], [true, true, false]],
  [
    'the outdated device has downloaded an earlier change late',
    [upload, { kind: 'wait', ms: HOUR_MS }, sync(1), upload, reset, sync(0)],
    [true, true, true],
  ],
  [
    'an unsent change follows only an old one, which the other device has sent back after a recovery',
    [upload, { kind: 'wait', ms: 31 * DAY_MS }, reset, sync(0), sync(1), sync(0), unsent, reset, sync(0)],
    [true, true, true],
  ],
])('whether the newer password wins before, with the lease and now, if %s', async (_name, steps, expected) => {
  const [bank] = await compare({ deviceCount: 2, steps });
  expect([bank?.before.isRight, bank?.withLease.isRight, bank?.now.isRight]).toEqual(expected);
});
