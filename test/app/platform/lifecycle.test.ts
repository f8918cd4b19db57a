/** Tests a service's shutdown behavior and exit codes. */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { tempDir } from '../../support/temp-dir.ts';
import { runProgram } from './children/run-program.ts';

test.each(['SIGTERM', 'SIGINT'] as const)('%s stops a service, which exits with 0', async (signal) => {
  const service = runProgram('service.ts', 'well');
  await service.waitForLog('started');
  service.signal(signal);
  expect(await service.waitForExit()).toEqual({ code: 0, complaints: '' });
  expect(service.log.map(({ msg }) => msg)).toEqual(['started', 'stopping']);
});

test('a second signal forces a stuck service to exit with 1', async () => {
  const service = runProgram('service.ts', 'stuck');
  await service.waitForLog('started');
  service.signal('SIGTERM');
  await service.waitForLog('stopping');
  service.signal('SIGTERM');
  expect((await service.waitForExit()).code).toBe(1);
});

test('a failed shutdown is logged and exits with 1', async () => {
  const service = runProgram('service.ts', 'clumsy');
  await service.waitForLog('started');
  service.signal('SIGTERM');
  expect((await service.waitForExit()).code).toBe(1);
  expect(service.log.at(-1)).toMatchObject({ msg: 'stop failed', err: { message: 'cannot stop' } });
});

test('invalid configuration prints one line per error to stderr and exits with 78', async () => {
  const service = runProgram('service.ts', 'misconfigured');
  expect(await service.waitForExit()).toEqual({
    code: 78,
    complaints: 'service: settings are wrong:\n  A_PORT: is missing\n  A_PROT: is no setting\n',
  });
  expect(service.log).toEqual([]);
});

test.each([
  ['a startup failure', 'unable', 'no room'],
  ['an uncaught exception', 'thrower', 'thrown later'],
  ['an unhandled rejection', 'rejecter', 'thrown later'],
])('%s is logged once, and exits with 1', async (_what, scenario, message) => {
  const service = runProgram('service.ts', scenario);
  expect(await service.waitForExit()).toEqual({ code: 1, complaints: '' });
  const fatal = service.log.filter(({ level }) => level === 60);
  expect(fatal.map(({ err }) => err?.message)).toEqual([message]);
});

test('under systemd, each start after the first counts as a restart, even if it fails', async () => {
  const RUNTIME_DIRECTORY = join(tempDir(), 'picl-idp-service');
  mkdirSync(RUNTIME_DIRECTORY);
  const restartLines = async () => {
    const service = runProgram('service.ts', 'unable', { RUNTIME_DIRECTORY });
    await service.waitForExit();
    return service.log.filter((line) => 'figures' in line);
  };
  expect(await restartLines()).toEqual([]);
  expect(await restartLines()).toMatchObject([{ figures: { 'restarts.service': 1 } }]);
});
