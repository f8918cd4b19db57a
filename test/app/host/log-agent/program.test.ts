/** Tests the error exits of `machine.js log-agent`, which the agent's unit runs before each start. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { startMetadata } from '../boot/rig.ts';

const run = promisify(execFile);
const SETTINGS = {
  LOG_AGENT_ROLE: 'webhead',
  LOG_AGENT_REGION: 'us-east-1',
  LOG_AGENT_ROUTERS: 'logs.internal.example.org:2514',
  LOG_AGENT_CERTIFICATE: 'file:/nonexistent/log-agent.json',
};

test('exits with 1 and names the secret if it is missing', async () => {
  const known = { 'instance-id': 'i-0123456789abcdef0', 'placement/availability-zone': 'us-east-1a' };
  const metadata = await startMetadata(known);
  const env = { PATH: process.env['PATH'], AWS_EC2_METADATA_SERVICE_ENDPOINT: metadata.url, ...SETTINGS };
  const ended = run(process.execPath, ['app/host/boot/main.ts', 'log-agent'], { env }).finally(() => metadata.close());
  const message = 'secret file /nonexistent/log-agent.json cannot be read';
  await expect(ended).rejects.toMatchObject({ code: 1, stdout: expect.stringContaining(message) });
});

test('exits with 78 on invalid settings, before any network call', async () => {
  const env = { PATH: process.env['PATH'], ...SETTINGS, LOG_AGENT_ROUTERS: '' };
  const ended = run(process.execPath, ['app/host/boot/main.ts', 'log-agent'], { env });
  await expect(ended).rejects.toMatchObject({
    code: 78,
    stdout: '',
    stderr: expect.stringContaining('LOG_AGENT_ROUTERS: is missing'),
  });
});
