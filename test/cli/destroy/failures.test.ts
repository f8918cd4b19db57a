/** Tests that failed stack deletions are retried, and that remaining stacks are reported. */

import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import { type AssembledStack, readAssembly, stacksOf } from '../../../cli/topology/assembly.ts';
import { type TestAssembly, writeAssembly } from '../../support/cli/assembly.ts';
import { type FailingCloudFormation, serveFailing } from '../../support/stacks/failing-cloudformation.ts';
import { runDeletion, SMALL } from '../../support/stacks/small-environment.ts';

const REASON = 'Export small cannot be deleted as it is in use by a-stranger';
const DATA = 'small-us-east-1-data';

let assembly: TestAssembly;
let stacks: readonly AssembledStack[];
let server: FailingCloudFormation;
beforeAll(() => {
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: 'any',
    AWS_SECRET_ACCESS_KEY: 'any',
  });
  assembly = writeAssembly('123456789012', SMALL);
  stacks = stacksOf(readAssembly(assembly.folder), 'small');
});
afterAll(() => assembly.remove());
afterEach(() => server.stop());

/** Deletes the environment while the first `failures` deletions of its data stack fail. */
async function destroyWithFailures(failures: number, how?: 'cancelled') {
  server = await serveFailing({ [DATA]: failures }, REASON, how);
  process.env['AWS_ENDPOINT_URL'] = server.url;
  const { left, told } = await runDeletion(stacks);
  return { left, ofData: told.filter((line) => line.startsWith(DATA)), last: told.at(-1) };
}

test('a failed deletion is retried, and its root cause is reported', async () => {
  const { left, ofData, last } = await destroyWithFailures(1);
  expect(ofData).toEqual([
    `${DATA}: deleting`,
    `${DATA}: deletion failed, retrying: Topic: ${REASON}`,
    `${DATA}: deleting`,
    `${DATA}: deleted after 5 s`,
  ]);
  expect(left).toEqual([]);
  expect(last).toBe('small-us-east-1-network: deleted after 0 s');
});

test('a deletion that CloudFormation cancels is retried, and the reason is reported', async () => {
  const { left, ofData } = await destroyWithFailures(1, 'cancelled');
  expect(ofData).toEqual([
    `${DATA}: deleting`,
    `${DATA}: deletion failed, retrying: ${REASON}`,
    `${DATA}: deleting`,
    expect.stringMatching(/^small-us-east-1-data: deleted after \d+ s$/),
  ]);
  expect(left).toEqual([]);
});

test('after three failures, a stack and its dependencies remain and all other stacks are deleted', async () => {
  const { left, ofData, last } = await destroyWithFailures(9);
  expect(ofData.at(-1)).toBe(`${DATA}: deletion failed, giving up: Topic: ${REASON}`);
  expect(server.asked(DATA)).toBe(3);
  expect(left).toEqual(['small-us-east-1-network', DATA]);
  expect(last).toBe('small-us-east-1-network: not deleted, another stack depends on it');
  expect(server.asked('small-us-east-1-network')).toBe(0);
  expect(server.asked('small-us-west-2-network')).toBe(1);
});

test('once the lock is lost, the next stack is not deleted', async () => {
  server = await serveFailing({}, REASON);
  process.env['AWS_ENDPOINT_URL'] = server.url;
  const eastStacks = stacks.filter(({ region }) => region === 'us-east-1');
  const assertLockHeld = async () => {
    if (server.asked('small-us-east-1-services') > 0) throw new Error('the lock was taken over');
  };
  await expect(runDeletion(eastStacks, assertLockHeld)).rejects.toThrow('the lock was taken over');
  expect(server.asked(DATA)).toBe(0);
});
