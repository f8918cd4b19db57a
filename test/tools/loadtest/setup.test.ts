/** What happens before and after the load: options, profiles, the guards of targets, faults and cleanups. */

import '../../fixtures/mock-regions.ts';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, jest, test } from '@jest/globals';
import { needsDevices } from '../../../app/loadtest/plan.ts';
import { explain } from '../../../app/platform/text/explain.ts';
import { withRunContext } from '../../../tools/loadtest/context.ts';
import { injectFaults } from '../../../tools/loadtest/faults.ts';
import { parseDuration, parseFaults } from '../../../tools/loadtest/options.ts';
import { planSteps, readMix } from '../../../tools/loadtest/profiles.ts';
import { runLoadTest } from '../../../tools/loadtest/run.ts';
import { chooseTarget } from '../../../tools/loadtest/targets/choose.ts';
import { checkDeletionWindow, environmentTarget } from '../../../tools/loadtest/targets/environment.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { tempDir } from '../../support/temp-dir.ts';

const folder = tempDir();

describe('options', () => {
  test('durations', () => {
    expect(['30s', '5m', ' 1H 30M ', '1.5h', '2min'].map(parseDuration)).toEqual([30, 300, 5400, 5400, 120]);
    for (const text of ['30', '', '1s', '100h', '-5m', '5 days'])
      expect(() => parseDuration(text)).toThrow('5s to 72h');
  });

  test('faults', () => {
    expect(parseFaults('6m:cut, 2m: Lose-Zone')).toEqual([
      { name: 'lose-zone', atSeconds: 120 },
      { name: 'cut', atSeconds: 360 },
    ]);
    for (const text of ['cut', '2m:flood', '2:cut', '2m:cut:now'])
      expect(() => parseFaults(text)).toThrow(`got "${text}"`);
  });

  const mixOf = (text: string) => {
    writeFileSync(join(folder, 'mix.json'), text);
    return readMix(join(folder, 'mix.json')).catch(explain);
  };

  test.each([
    ['{"pols":1}', 'got scenario "pols", allowed: poll, certificate'],
    ['{"poll":"many"}', 'a number from 0 to 100000'],
    ['{"poll":0}', 'no scenario has a rate above 0'],
    ['{"poll":', 'mix.json'],
  ])('the mix %s is rejected', async (text, message) => expect(await mixOf(text)).toContain(message));

  test('a mix may have a byte-order mark', async () => expect(await mixOf('\ufeff{"poll":5}')).toEqual({ poll: 5 }));
});

describe('profiles', () => {
  test("burst sends the criteria's rates for their durations", () => {
    const { steps } = planSteps({ profile: 'burst', scale: 1 });
    expect(steps.map(({ seconds, rates }) => [seconds, rates.login, rates.certificate, rates.poll])).toEqual([
      [180, 10, 125, 1250],
      [420, 20, 250, 2500],
      [1800, 20, 250, 2500],
      [300, 60, 500, 2500],
    ]);
  });

  test("a target's minimum rates raise only the sustained step", () => {
    const { steps } = planSteps({ profile: 'smoke', scale: 0.002, minRates: { login: 0.2, poll: 1 } });
    expect(steps.map(({ seconds, rates }) => [seconds, rates.login, rates.poll])).toEqual([
      [6, 0.02, 2.5],
      [54, 0.2, 5],
    ]);
  });

  test.each([
    [undefined, false],
    [{ poll: 5, 'tabs-write': 0 }, false],
    [{ poll: 5, 'tabs-write': 1 }, true],
  ])('the mix %j needs signed-in devices: %s', (mix, expected) =>
    expect(needsDevices(planSteps({ profile: 'smoke', scale: 1, mix }).steps)).toBe(expected),
  );

  test('a duration shortens every step, and a mix and a scale set the rates', () => {
    const { steps } = planSteps({ profile: 'burst', scale: 0.5, seconds: 45, mix: { login: 4 } });
    expect(steps.map(({ seconds, rates }) => [seconds, rates.login, rates.poll])).toEqual([
      [3, 1, 0],
      [7, 2, 0],
      [30, 2, 0],
      [5, 6, 0],
    ]);
  });
});

// Choosing a target sends nothing.
describe('targets', () => {
  const choose = (text: string, options = {}) => chooseTarget(text, { allowRemote: false, ...options });

  test.each([
    'http://127.0.0.1:9000',
    'http://[::1]:9000',
    'http://localhost',
    'https://accounts.loadtest.idp.example.org',
  ])('%s needs no option', async (url) => expect((await choose(url)).name).toBe(url));

  test.each(['https://other.example.org', 'http://127.0.0.1.example.org', 'https://accounts.idp.example.org'])(
    '%s needs --allow-remote',
    async (url) => {
      await expect(choose(url)).rejects.toThrow('--allow-remote');
      expect((await choose(url, { allowRemote: true })).name).toBe(url);
    },
  );

  test('so does a remote mail sink', () =>
    expect(choose('http://127.0.0.1', { mailUrl: 'http://mail.example.org' })).rejects.toThrow('--allow-remote'));

  test('--separate-processes is refused for a server that the load test does not start', () =>
    expect(choose('http://127.0.0.1', { separateProcesses: true })).rejects.toThrow(
      '--separate-processes needs --target box',
    ));

  test.each([
    ['prod', 'prod keeps data'],
    ['bx', 'got "bx", allowed: box, rehearsal'],
  ])('%s is refused', (name, message) => expect(choose(name)).rejects.toThrow(message));

  test('an environment with closed sign-up is refused', () =>
    expect(() => environmentTarget({ ...fixtureEnvironment('loadtest'), signUp: undefined })).toThrow(
      "set signUp: 'open' in loadtest",
    ));

  test.each([
    ['box', '10s:cut', 'box cannot inject cut'],
    ['loadtest', '10s:lose-zone', 'only the rehearsal can break its network'],
    // The smoke test is extended from 60 s, to collect 30 sign-ups at this scale.
    ['loadtest', '5m:deploy', 'but the run lasts 3.3 min'],
  ])('%s refuses %s before anything starts', async (name, faults, message) => {
    const target = { ...(await choose(name)), open: () => Promise.reject(new Error('opened')) };
    const options = { profile: 'smoke' as const, scale: 0.01, faults: parseFaults(faults) };
    await expect(runLoadTest(target, options, {} as never)).rejects.toThrow(message);
  });

  test.each([
    ['2027-01-01T01:00Z', 3600, false],
    ['2027-01-01T02:30Z', 3600, true],
    ['2027-01-01T04:00Z', 60, true],
    ['2027-01-01T09:00Z', 17 * 3600, false],
    ['2027-01-01T09:00Z', 24 * 3600, true],
  ])('a deletion at 03:00 interrupts a run from %s of %d s: %s', (start, seconds, isInterrupted) => {
    const check = expect(() => checkDeletionWindow(fixtureEnvironment('loadtest'), Date.parse(start), seconds));
    if (isInterrupted) check.toThrow('deletes itself from 03:00 to 09:00 UTC');
    else check.not.toThrow();
  });
});

test('a heal ends the network faults before it, and a fault that cannot be injected ends the run', async () => {
  const deps = { inject: async () => undefined, log: () => undefined, signal: new AbortController().signal };
  const faults = await injectFaults(parseFaults('0s:cut,0s:heal,0s:lose-zone'), Date.now(), deps);
  expect(faults.map(({ name, endsAt }) => [name, endsAt !== null])).toEqual([
    ['cut', true],
    ['lose-zone', false],
  ]);
  const halfway = async (_: string, onProgress: (percentComplete: number) => void) => onProgress(50);
  expect(await injectFaults(parseFaults('0s:deploy'), 0, { ...deps, inject: halfway })).toMatchObject([
    { name: 'deploy', percentComplete: 50 },
  ]);
  const inject = () => Promise.reject(new Error('no'));
  await expect(injectFaults(parseFaults('0s:cut'), 0, { ...deps, inject })).rejects.toThrow(
    'cut could not be injected',
  );
});

test.each([
  ['ends', async () => undefined, { isClean: false }],
  ['fails', () => Promise.reject(new Error('broken')), { message: 'broken' }],
  [
    'is interrupted while it hangs',
    (interrupt: () => void) => new Promise(() => interrupt()),
    { message: 'interrupted' },
  ],
])('every cleanup runs, the last one first, when a run %s', async (_name, end, expected) => {
  const stderr = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  const interruption = new AbortController();
  const cleaned: string[] = [];
  const outcome = await withRunContext(interruption.signal, ({ defer }) => {
    defer(async () => cleaned.push('generators'));
    defer(() => Promise.reject(new Error('unreachable')));
    defer(async () => cleaned.push('unit'));
    return end(() => interruption.abort());
  }).catch((error) => error);
  expect(stderr).toHaveBeenCalledWith(expect.stringContaining('cleanup failed: unreachable'));
  stderr.mockRestore();
  expect(outcome).toMatchObject(expected);
  expect(cleaned).toEqual(['unit', 'generators']);
});
