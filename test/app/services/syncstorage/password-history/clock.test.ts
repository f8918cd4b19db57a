/** Tests that versions expire by the time that has really passed, whatever the system clock says. */

import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { DAY_MS, MINUTE_MS } from '../../../../../app/platform/durations.ts';
import { tempDir } from '../../../../support/temp-dir.ts';
import { type HistoryUser, historyUser, storedAfterCleanup } from '../support/password-history.ts';
import { openStorageService, START, type StorageService } from '../support/storage-service.ts';

let file: string;
let clock: { ms: number };
let uptime: { bootId: string; ms: number };
let service: StorageService;
let ana: HistoryUser;

function open(): void {
  service = openStorageService({ file, passwordHistoryDays: 30, clock, readUptime: () => ({ ...uptime }) });
  ana = historyUser(service, 7, 'ana');
}
/** Lets time pass on both clocks. @returns the stored versions after a cleanup */
function wait(ms: number): Promise<readonly unknown[]> {
  clock.ms += ms;
  uptime.ms += ms;
  return storedAfterCleanup(service);
}
async function reboot(clockChangeMs: number): Promise<void> {
  await service.close();
  clock.ms += clockChangeMs;
  uptime = { bootId: `${uptime.bootId}+`, ms: 0 };
  open();
}

beforeEach(async () => {
  file = join(tempDir(), 'records.sqlite');
  clock = { ms: START };
  uptime = { bootId: 'boot', ms: 0 };
  open();
  await ana.save('a', 'first', 'second');
});
afterEach(() => service.close());

test('a clock that is 40 days ahead for a minute neither hides nor removes a version, nor delays its expiry', async () => {
  clock.ms += 40 * DAY_MS;
  expect(await wait(MINUTE_MS)).toEqual(['first']);
  expect(await ana.payloads()).toEqual(['first']);
  clock.ms -= 40 * DAY_MS;
  expect(await wait(30 * DAY_MS - MINUTE_MS - 10)).toEqual(['first']);
  expect(await wait(10)).toEqual([]);
});

test('a wrong clock after 29 days expires nothing either', async () => {
  await wait(29 * DAY_MS);
  for (const days of [400, -400, 400]) {
    clock.ms += days * DAY_MS;
    expect(await wait(MINUTE_MS)).toEqual(['first']);
  }
});

test('a version that is saved while the clock is years behind gets its 30 days', async () => {
  await wait(DAY_MS);
  clock.ms -= 1000 * DAY_MS;
  await ana.save('a', 'third');
  clock.ms += 1000 * DAY_MS;
  expect(await wait(30 * DAY_MS - 10)).toEqual(['second']);
  expect(await wait(10)).toEqual([]);
});

test('timestamps that are ahead of the clock do not delay expiry', async () => {
  clock.ms += 400 * DAY_MS;
  await ana.save('b', 'old');
  clock.ms = START;
  await ana.save('b', 'new');
  expect(await wait(30 * DAY_MS)).toEqual([]);
});

test.each([
  [40, 0],
  [20, 1],
  [0.5, 0.5],
])('a reboot that advances the clock by %d days counts as %d', async (days, countedDays) => {
  await wait(10 * DAY_MS);
  await reboot(days * DAY_MS);
  expect(await wait((20 - countedDays) * DAY_MS - 10)).toEqual(['first']);
  expect(await wait(10)).toEqual([]);
});

test('after a long shutdown, new versions expire after 30 days again', async () => {
  await reboot(100 * DAY_MS);
  await wait(DAY_MS);
  await ana.save('a', 'third');
  expect(await wait(30 * DAY_MS - 10)).toEqual(['second']);
  expect(await wait(10)).toEqual([]);
});

test('the versions of a release without this clock keep their age', async () => {
  service.database.exec('DROP TABLE passwordHistoryClock');
  await reboot(10 * DAY_MS);
  expect(await wait(20 * DAY_MS - 10)).toEqual(['first']);
  expect(await wait(10)).toEqual([]);
});
