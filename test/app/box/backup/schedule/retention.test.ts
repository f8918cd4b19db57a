/** Tests which scheduled backups are kept. Times are local, as in the product. */

import { expect, test } from '@jest/globals';
import { type Retention, selectExpired } from '../../../../../app/box/backup/schedule/retention.ts';
import { DAY_MS } from '../../../../../app/platform/durations.ts';
import { type ClockReading, nextSteadyTime } from '../../../../../app/platform/time/steady-clock.ts';

const DEFAULT = { days: 7, weeks: 4 };

/** A nightly backup for each day of March 2027, which begins on a Monday, and for the first ten days of April. */
const NIGHTS = [
  ...Array.from({ length: 31 }, (_, index) => `2027-03-${String(index + 1).padStart(2, '0')}T03:00`),
  ...Array.from({ length: 10 }, (_, index) => `2027-04-${String(index + 1).padStart(2, '0')}T03:00`),
];
const WEEKS = ['03-08', '03-15', '03-22', '03-29'];
const DAYS = ['04-04', '04-05', '04-06', '04-07', '04-08', '04-09', '04-10'];
const HISTORY = [...WEEKS, ...DAYS].map((day) => `2027-${day}T03:00`);
const inThePast = (name: string) => `${name.replace('2027', '2021')}@${name}`;

/**
 * Writes each backup in turn, and deletes the expired ones.
 * @param names the system time, and any pending migrations. `@TIME` is the real time if it differs, and `!` marks an
 * incomplete backup.
 */
function keptAfter(names: readonly string[], retention: Retention = DEFAULT, { reboots = false } = {}) {
  let kept: (ClockReading & { label: string; name: string; pendingMigrations: string | undefined })[] = [];
  for (const label of names) {
    const [times = '', pendingMigrations] = label.replace('!', '').split(' ');
    const [madeAt = 0, realTime = madeAt] = times.split('@').map((time) => new Date(time).getTime());
    const uptime = reboots ? { bootId: label, ms: 60_000 } : { bootId: 'first', ms: realTime };
    const name = label.includes('!') ? 'picl-idp-incomplete.tar.gz' : 'picl-idp.tar.gz';
    kept.push({
      label,
      name,
      madeAt,
      uptime,
      steadyAt: nextSteadyTime(kept.at(-1), madeAt, uptime),
      pendingMigrations,
    });
    const expired = selectExpired(kept, retention);
    kept = kept.filter((backup) => !expired.includes(backup));
  }
  return kept.map(({ label }) => label);
}

const minutesOf = (hour: string, suffix = '') =>
  Array.from({ length: 50 }, (_, index) => `${hour}:${10 + index}${suffix}`);

test('keeps seven days, and the first backup of four weeks before them', () =>
  expect(keptAfter(NIGHTS)).toEqual(HISTORY));

test.each([
  [{ days: 1, weeks: 0 }, ['2027-04-10T03:00']],
  [{ days: 2, weeks: 1 }, ['2027-04-05T03:00', '2027-04-09T03:00', '2027-04-10T03:00']],
])('follows the retention %j', (retention, kept) => expect(keptAfter(NIGHTS, retention)).toEqual(kept));

test('keeps the three newest extra backups, which evict no nightly one and expire with their day', () => {
  const clicks = minutesOf('2027-04-10T12');
  expect(keptAfter([...NIGHTS, ...clicks])).toEqual([
    ...HISTORY,
    '2027-04-10T12:57',
    '2027-04-10T12:58',
    '2027-04-10T12:59',
  ]);
  expect(keptAfter([...clicks, '2027-04-11T03:00'], { days: 1, weeks: 0 })).toEqual(['2027-04-11T03:00']);
});

test.each([false, true])('many wrong dates within an hour delete nothing of the history (reboots: %s)', (reboots) => {
  const jumps = minutesOf('2027-04-10T12').map((real, index) => `${1971 + ((index * 37) % 120)}-01-01T12:00@${real}`);
  expect(keptAfter([...NIGHTS, ...jumps], DEFAULT, { reboots })).toEqual([...HISTORY, ...jumps.slice(-3)]);
});

test('a clock that gains a day every minute deletes nothing of the history', () => {
  const jumps = minutesOf('2027-04-10T12')
    .slice(1, 20)
    .map((real) => `2027-04-${real.slice(-2)}T12:00@${real}`);
  expect(keptAfter([...NIGHTS, ...jumps])).toEqual([...HISTORY, ...jumps.slice(-3)]);
});

test('a clock that gains a week at each reboot expires only a day each time', () => {
  const jumps = ['04-17', '04-24', '05-01', '05-08', '05-15', '05-22', '05-29'].map((day) => `2027-${day}T03:00`);
  const kept = keptAfter([...NIGHTS, ...jumps, '2027-06-05T03:00'], DEFAULT, { reboots: true });
  expect(kept.slice(0, 4)).toEqual(['03-15', '03-22', '03-29', '04-05'].map((day) => `2027-${day}T03:00`));
});

test('a backup with a date in the future expires at its real age', () => {
  const names = ['2027-02-27T03:00', '2099-01-01T03:00@2027-02-28T03:00', ...NIGHTS];
  expect(keptAfter(names)).toEqual(HISTORY);
});

test('a clock that falls behind and stays there keeps the same backups as a correct one', () => {
  const names = [...NIGHTS.slice(0, 3), ...NIGHTS.slice(3).map(inThePast)];
  expect(keptAfter(names)).toEqual(HISTORY.map(inThePast));
});

test('a host that is off between its backups keeps the usual history', () =>
  expect(keptAfter(NIGHTS, DEFAULT, { reboots: true })).toEqual(HISTORY));

test('a server that runs only now and then keeps a bounded number', () => {
  const years = Array.from({ length: 30 }, (_, index) => `${2027 + index}-06-01T20:00`);
  expect(keptAfter(years)).toEqual(years.slice(-11));
  expect(keptAfter(years, DEFAULT, { reboots: true })).toEqual([years[0], ...years.slice(-3)]);
});

test('incomplete backups displace only each other, and expire after a repair', () => {
  const mark = (name: string) => `${name}!`;
  const complete = ['2027-02-26T03:00', '2027-02-27T03:00 accounts', '2027-02-28T03:00'];
  expect(keptAfter([...complete, ...NIGHTS.map(mark)])).toEqual([...complete, ...HISTORY.map(mark)]);
  expect(keptAfter(['2027-02-28T03:00!', ...NIGHTS])).toEqual(HISTORY);
});

test('a restart loop before a migration evicts neither the history nor the backup of the untouched schema', () => {
  const loop = ['2027-04-10T11:00 accounts,records', ...minutesOf('2027-04-10T12', ' records')];
  expect(keptAfter([...NIGHTS, ...loop])).toEqual([...HISTORY, loop[0], loop[1], '2027-04-10T12:59 records']);
});

test('the backups before the last three migrations outlive the nightly ones', () => {
  const upgrades = ['a', 'b', 'c', 'd'].map((step) => `2027-02-28T12:00 ${step}`);
  expect(keptAfter([...upgrades, ...NIGHTS], { days: 1, weeks: 0 })).toEqual([
    ...upgrades.slice(1),
    '2027-04-10T03:00',
  ]);
});

test.each([
  [-1, 0],
  [DAY_MS - 1, DAY_MS - 1],
  [35 * DAY_MS, DAY_MS],
  [35 * DAY_MS + 1, 0],
])('across a reboot, a gap of %i ms counts as %i ms', (gapMs, countedMs) => {
  const previous = { madeAt: 1000, steadyAt: 0, uptime: { bootId: 'first', ms: 50 } };
  for (const uptime of [
    { bootId: 'second', ms: 60 },
    { bootId: 'first', ms: 49 },
  ])
    expect(nextSteadyTime(previous, 1000 + gapMs, uptime)).toBe(countedMs);
});
