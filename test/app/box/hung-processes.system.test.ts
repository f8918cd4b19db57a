/** The heartbeat of a box with separate processes fails while any of them hangs. */

import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { signalProcess } from '../../../tools/rigs/processes.ts';
import { eventually, until } from '../../../tools/waiting.ts';

jest.setTimeout(180_000);

/** Like a proxy, it keeps its connection to a worker, and so does not depend on the webhead's primary. */
const agent = new Agent({ keepAlive: true });
let box: TestBox;
beforeAll(async () => {
  box = await startBox({ parameters: ['--processes', '2'], isInMemory: true });
  await until('both workers', () => box.logs().split('a worker is listening').length === 3);
});
afterAll(async () => {
  agent.destroy();
  await box?.stop();
});

const untilFailing = (failing: readonly string[] | undefined) =>
  eventually(
    async () => {
      const request = get(`${box.accountsUrl}/__heartbeat__`, { agent, signal: AbortSignal.timeout(8000) });
      const [response] = await once(request, 'response');
      const body = (await json(response)) as { readonly failing?: unknown };
      expect([response.statusCode, body.failing]).toEqual([failing === undefined ? 200 : 503, failing]);
    },
    { timeoutMs: 60_000, intervalMs: 250 },
  );

async function expectFailureWhileStopped(pid: number | undefined, failing: readonly string[]): Promise<void> {
  await untilFailing(undefined);
  signalProcess(pid, 'SIGSTOP');
  await untilFailing(failing).finally(() => signalProcess(pid, 'SIGCONT'));
  await untilFailing(undefined);
}

test.each([
  { name: 'stretcher', program: 'stretcher', index: 0, failing: ['processes', 'stretcher'] },
  { name: 'webhead', program: 'webhead', index: 0, failing: ['processes'] },
  { name: 'worker', program: 'webhead', index: 1, failing: ['processes'] },
  { name: 'mail-sink', program: 'mail-sink', index: 0, failing: ['processes'] },
  { name: 'syncstorage', program: 'syncstorage', index: 0, failing: ['storage', 'processes'] },
])('the log names a $name process that hangs', async ({ name, program, index, failing }) => {
  const pid = (await box.processes()).filter(({ command }) => command.includes(`/${program}.js`))[index]?.pid;
  await expectFailureWhileStopped(pid, failing);
  expect(box.logs()).toContain(`the ${name} process does not respond; \`kill -9 ${pid}\``);
});

test('the heartbeat names the main process while it hangs', () => expectFailureWhileStopped(box.pid, ['box']));
