/** Tests when the emulated SSM Agent counts as online. */

import { expect, test } from '@jest/globals';
import { createSsmAgents } from '../../../tools/rehearse/aws/ssm-agent.ts';
import { MACHINE } from './support/aws-fixtures.ts';

/** @param unreached the services that the instance cannot reach. */
async function offlineReason({
  unreached = [],
  missing = [],
}: {
  unreached?: readonly string[];
  missing?: readonly string[];
}) {
  const logged: string[] = [];
  const rights = { findMissingActions: async () => missing, checkAccess: async () => undefined };
  const run = async () => ({ code: 0, stdout: unreached.map((service) => `${service}\n`).join(''), stderr: '' });
  const why = await createSsmAgents(
    { run },
    { authorizer: rights, report: (line) => void logged.push(line) },
  ).offlineReason(MACHINE);
  expect(logged).toEqual(why === undefined ? [] : [`ring-1 is not registered with Systems Manager: ${why}`]);
  return why;
}

test('is online if either messaging endpoint is reachable', async () => {
  expect(await offlineReason({})).toBeUndefined();
  expect(await offlineReason({ unreached: ['ec2messages'] })).toBeUndefined();
  expect(await offlineReason({ unreached: ['ssmmessages'] })).toBeUndefined();
});

test('is offline without connectivity, and names the unreachable endpoints', async () => {
  expect(await offlineReason({ unreached: ['ssm'] })).toBe('it cannot reach port 443 of ssm.us-east-1.amazonaws.com');
  expect(await offlineReason({ unreached: ['ssmmessages', 'ec2messages'] })).toMatch(
    /of ssmmessages\..+, ec2messages\./,
  );
});

test('is offline if the role lacks a required permission', async () =>
  expect(await offlineReason({ missing: ['ssmmessages:OpenDataChannel'] })).toBe(
    'its role ring-1-role lacks ssmmessages:OpenDataChannel',
  ));
