/** Tests that the runbook's log commands find the cause of a sign-up that fails because Cassandra is down. */

import { mkdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { findPorts } from '../../app/box/ports.ts';
import { logsCommand } from '../../app/log-search/command.ts';
import { typed } from '../operator/support/picl-idp.ts';
import { prepareWithoutRing, startWithoutRing } from '../support/without-ring.ts';
import { article, askingFiles, commandsIn } from './support/written-commands.ts';

const START_MS = 120_000;
const SIGN_UP = { email: 'ada@example.org', authPW: 'ab'.repeat(32) };

let folder = '';
let logs = '';
const services: ReturnType<typeof startWithoutRing>[] = [];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'picl-idp-test-'));
  await prepareWithoutRing(folder);
  logs = join(folder, 'logs');
  // On an instance, systemd creates these directories.
  for (const role of ['dbwriter', 'webhead']) mkdirSync(join(logs, role), { recursive: true });
  const { dbwriter: port } = await findPorts({ dbwriter: 0 });
  const url = `http://127.0.0.1:${port}`;
  services.push(
    startWithoutRing('dbwriter', folder, {
      LOGS_DIRECTORY: join(logs, 'dbwriter'),
      DBWRITER_PORT: String(port),
      DBWRITER_URL: url,
    }),
    startWithoutRing('webhead', folder, { LOGS_DIRECTORY: join(logs, 'webhead'), WEBHEAD_DBWRITER_URL: url }),
  );
  await Promise.all(services.map((service) => service.url));
}, START_MS);
afterAll(async () => {
  for (const { child } of services) child.kill('SIGKILL');
  await rm(folder, { recursive: true });
});

test('the runbook entry for webhead errors leads to the unreachable Cassandra nodes', async () => {
  const accounts = await services[1]?.url;
  const answer = await fetch(`${accounts}/v1/account/create`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(SIGN_UP),
  });
  expect({ status: answer.status, body: await answer.json() }).toMatchObject({ status: 503, body: { errno: 201 } });

  const [answers = '', request = '', causes = ''] = commandsIn(article('Webhead 5xx rate is high'));
  const ask = async (command: string, replacements = {}) =>
    (await typed([logsCommand()], askingFiles(command, logs, replacements))).stdout;
  const failed = await ask(answers);
  expect(failed).toContain('route=/v1/account/create');
  const [, ID = ''] = /requestId=(\S+)/.exec(failed) ?? [];
  expect(await ask(request, { ID })).toContain('/v1/account/create');
  expect(await ask(causes)).toMatch(/no Cassandra node responds in us-east-1: 127\.0\.39\.1 down/);
});
