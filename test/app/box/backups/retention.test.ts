/** Tests which scheduled backups are kept. Times are local, as in the product. */

import { expect, test } from '@jest/globals';
import { type Retention, selectExpired } from '../../../../app/box/backups/retention.ts';

const DEFAULT = { days: 7, weeks: 4 };

/** A nightly backup for each day of March 2027, which begins on a Monday, and for the first ten days of April. */
const NIGHTS = [
  ...Array.from({ length: 31 }, (_, index) => `2027-03-${String(index + 1).padStart(2, '0')}T03:00`),
  ...Array.from({ length: 10 }, (_, index) => `2027-04-${String(index + 1).padStart(2, '0')}T03:00`),
];
const WEEKS = ['03-08', '03-15', '03-22', '03-29'];
const DAYS = ['04-04', '04-05', '04-06', '04-07', '04-08', '04-09', '04-10'];
const HISTORY = [...WEEKS, ...DAYS].map((day) => `2027-${day}T03:00`);
const inThePast = (name: string) => name.replace('2027', '2021');

/** Writes each backup in turn, and deletes the expired ones. @param names a time, and any pending migrations */
function keptAfter(names: readonly string[], retention: Retention = DEFAULT): readonly string[] {
  let kept: { name: string; madeAt: number; pendingMigrations: string | undefined }[] = [];
  for (const name of names) {
    const [time = '', pendingMigrations] = name.split(' ');
    kept.push({ name, madeAt: new Date(time).getTime(), pendingMigrations });
    const expired = selectExpired(kept, retention);
    kept = kept.filter((backup) => !expired.includes(backup));
  }
  return kept.map(({ name }) => name);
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

test.each(['2099-01-01', '1970-01-02'])('a clock that jumps to %s deletes nothing of the history', (day) => {
  expect(keptAfter([...NIGHTS, ...minutesOf(`${day}T12`)]).slice(0, 11)).toEqual(HISTORY);
});

test('a backup from the future takes no place of a real one', () => {
  expect(keptAfter(['2099-01-01T03:00', ...NIGHTS])).toEqual(['2099-01-01T03:00', ...HISTORY]);
});

test('a clock that stays in the past rotates its own backups, and leaves the earlier ones alone', () => {
  expect(keptAfter([...NIGHTS, ...NIGHTS.map(inThePast)])).toEqual([...HISTORY, ...HISTORY.map(inThePast)]);
});

test('correcting a clock that was behind keeps the backups with the newest data', () => {
  const kept = keptAfter([...NIGHTS, ...NIGHTS.map(inThePast), '2027-05-21T12:00']);
  expect(kept).toEqual([...HISTORY.map(inThePast), '2027-05-21T12:00']);
});

test('a host that runs only now and then keeps a bounded number', () => {
  const years = Array.from({ length: 30 }, (_, index) => `${2027 + index}-06-01T20:00`);
  expect(keptAfter(years)).toEqual(years.slice(-12));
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
