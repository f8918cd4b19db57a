/** How errors of SSM Run Command are reported, against a local server that responds as Auto Scaling and SSM do. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { openAwsHosts } from '../../../../cli/cassandra/cluster/aws-hosts.ts';
import { ringPlan } from '../../../../lib/model/ring-plan.ts';
import { smallEnvironment } from '../../../support/cli/environment.ts';

const TEST = smallEnvironment('test');
const GROUPS = `<DescribeAutoScalingGroupsResponse><DescribeAutoScalingGroupsResult><AutoScalingGroups><member><Instances><member>
<InstanceId>i-0abc</InstanceId><LifecycleState>InService</LifecycleState>
</member></Instances></member></AutoScalingGroups></DescribeAutoScalingGroupsResult></DescribeAutoScalingGroupsResponse>`;
/** Auto Scaling filters each page by itself, so the first can be empty. */
const EMPTY_PAGE = GROUPS.replace(/<AutoScalingGroups>.*<\/AutoScalingGroups>/s, '<NextToken>2</NextToken>');
const SUCCESS = { Command: { CommandId: '1' }, Status: 'Success', StandardOutputContent: '{"state":"empty"}' };

/** Error codes that the next calls of each operation get. */
let errors: Record<string, string[]> = {};
const server = createServer(async (request, response) => {
  const operation = request.headers['x-amz-target']?.toString().split('.').at(-1);
  const error = errors[operation ?? '']?.shift();
  const body = await text(request);
  if (operation === undefined) response.end(body.includes('NextToken') ? GROUPS : EMPTY_PAGE);
  else if (error === undefined) response.end(JSON.stringify(SUCCESS));
  else response.writeHead(400).end(JSON.stringify({ __type: error, message: 'as SSM says' }));
});

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_MAX_ATTEMPTS: '1',
  });
});
afterAll(() => {
  server.close().closeAllConnections();
});

function runCommand(nextErrors: typeof errors): Promise<string> {
  errors = nextErrors;
  const [node] = ringPlan(TEST).nodes;
  if (node === undefined) throw new Error('the test environment has no Cassandra node');
  return openAwsHosts(TEST, { now: () => 0, sleep: async () => undefined }).admit(node);
}

test('polling continues while the invocation is not listed yet or SSM throttles', async () =>
  expect(await runCommand({ GetCommandInvocation: ['InvocationDoesNotExist', 'ThrottlingException'] })).toBe('empty'));

test.each(['AccessDeniedException', 'ExpiredTokenException'])('%s ends the polling and is reported', (code) =>
  expect(runCommand({ GetCommandInvocation: [code] })).rejects.toThrow(
    `the command was sent to instance i-0abc, but ssm:GetCommandInvocation failed: ${code}: as SSM says`,
  ),
);

test('an error that lasts until the last poll is reported', () =>
  expect(runCommand({ GetCommandInvocation: Array(200).fill('ThrottlingException') })).rejects.toThrow(
    'ssm:GetCommandInvocation failed: ThrottlingException',
  ));

test.each([
  ['InvalidInstanceId', 'instance i-0abc is not yet registered with SSM'],
  ['AccessDeniedException', 'ssm:SendCommand failed for instance i-0abc'],
])('%s from SendCommand is reported as "%s"', (code, message) =>
  expect(runCommand({ SendCommand: [code] })).rejects.toThrow(message),
);
