/** Boots a box that keeps data, causes the failures behind its urgent alarms, and follows the runbook as an operator. */

import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { until } from '../../../tools/waiting.ts';
import { type FollowOptions, followRunbook, prints } from '../../support/runbook.ts';
import { allowKeepsData, projectWith } from './two-regions/changed-release.ts';
import { heartbeatSucceeds, SLOW_POLLING, shell } from './two-regions/helpers.ts';
import { operatorShell } from './two-regions/operator-shell.ts';
import { START_TIMEOUT_MS, startRehearsal, type TestRehearsal } from './two-regions/rehearsal.ts';

jest.setTimeout(START_TIMEOUT_MS);

const INSTANCE = 'box.us-east-1';
const KEYRING = '/var/lib/picl-idp/box/secrets/sealing-keyring.json';
const BALLAST = '/var/lib/picl-idp/ballast';
/** Allocates in steps, because XFS can refuse a single request for nearly all of its free space. */
const FILL_DISK = `touch ${BALLAST}
for size in 1G 32M 1M 32K; do
  while fallocate --offset $(stat --format=%s ${BALLAST}) --length $size ${BALLAST} 2>/dev/null; do :; done
done`;
const cleanup = new AsyncDisposableStack();
let rehearsal: TestRehearsal;

beforeAll(async () => {
  const root = cleanup.adopt(projectWith('dev'), (path) => rmSync(path, { recursive: true, force: true }));
  appendFileSync(join(root, 'regions/dev.ts'), 'dev.keepsData = true;\n');
  allowKeepsData(root);
  rehearsal = cleanup.adopt(await startRehearsal('dev', [], root), (started) => started.stop());
});
afterAll(() => cleanup.disposeAsync());

const follow = (headings: readonly string[], options?: FollowOptions) =>
  followRunbook(operatorShell(rehearsal, 'E=dev'), headings, options);
const waitForHeartbeat = (passes: boolean) =>
  until(
    `the heartbeat to ${passes ? 'pass' : 'fail'}`,
    async () => (await heartbeatSucceeds(rehearsal, 'https://accounts.dev.idp.example.org')) === passes,
    SLOW_POLLING,
  );

test('the local logs of an unhealthy box name a missing secret', async () => {
  await shell(rehearsal, INSTANCE, `mv ${KEYRING} /root/keyring && systemctl restart --no-block picl-idp-box`);
  const hasFailed = () =>
    rehearsal.exec(INSTANCE, 'sh', '-c', 'journalctl -u picl-idp-box | grep -q "Failed with result"');
  await until('the box to exit', async () => (await hasFailed()).code === 0, SLOW_POLLING);
  const outcomes = await follow(['Box is unhealthy', 'Local logs']);
  await shell(rehearsal, INSTANCE, `mv /root/keyring ${KEYRING} && systemctl restart picl-idp-box`);
  expect(outcomes).toEqual([prints('Starting session'), prints(''), prints('sealing-keyring')]);
  await waitForHeartbeat(true);
});

test('terminating the instance of an unhealthy box brings it back', async () => {
  await shell(rehearsal, INSTANCE, 'systemctl kill --signal=STOP picl-idp-caddy');
  await waitForHeartbeat(false);
  const [{ instanceId: oldId } = {}] = (await rehearsal.status()).machines;
  expect(
    await follow(['Box is unhealthy', 'Terminate an instance'], { placeholders: { 'INSTANCE-ID': /(i-\w{17})/ } }),
  ).toEqual([prints('Starting session'), prints('Activity')]);
  const isReplaced = async () => {
    const ids = (await rehearsal.status()).machines.map(({ instanceId }) => instanceId);
    return ids.length === 1 && ids[0] !== oldId;
  };
  await until('the replacement', isReplaced, SLOW_POLLING);
  await waitForHeartbeat(true);
});

test('the journal says that a backup lacks space, and the backup then starts by hand', async () => {
  await shell(rehearsal, INSTANCE, FILL_DISK);
  expect(await rehearsal.exec(INSTANCE, 'systemctl', 'start', 'picl-idp-box-backup')).toMatchObject({ code: 1 });
  const diagnosis = await follow(['Box backup is missing'], { except: /systemctl start/ });
  await shell(rehearsal, INSTANCE, `rm ${BALLAST}`);
  // XFS keeps a small reserve, which decides whether creating a folder fails before the check of free space does.
  expect(diagnosis).toEqual([prints('Starting session'), prints(/no space left|KiB free, and this needs more/i)]);
  expect(await follow(['Box backup is missing'])).toMatchObject([{ code: 0 }, { code: 0 }, { code: 0 }]);
  const { output } = await operatorShell(rehearsal)('npx picl-idp backups restore dev');
  expect(output).toMatch(/\d{4}-\d\d-\d\dT/);
});
