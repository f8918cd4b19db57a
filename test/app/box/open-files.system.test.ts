/** Runs a box with a low limit on open files. */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, jest, test } from '@jest/globals';
import { startBox } from '../../../tools/rigs/box.ts';
import { createSyncUser } from '../../support/sync-user.ts';

jest.setTimeout(180_000);

test.each([
  ['one process', []],
  ['separate processes', ['--processes', '1']],
])('in %s, idle connections to every port keep no user out', async (_name, parameters) => {
  const command = ['sh', '-c', 'ulimit -n 1024 && exec "$@"', 'sh', process.execPath, 'cli/start.ts'] as const;
  const box = await startBox({ command, parameters, isInMemory: true });
  const idle: Socket[] = [];
  try {
    for (const url of [box.accountsUrl, box.tokensUrl, box.storageUrl])
      for (let count = 0; count < 1100; count += 1) {
        const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => undefined);
        idle.push(socket.resume());
        await once(socket, 'connect');
      }
    const user = await createSyncUser(box, 'ana@example.org');
    expect((await user.requestToken()).status).toBe(200);
    expect((await fetch(`${box.accountsUrl}/__heartbeat__`)).status).toBe(200);
    expect(box.logs()).toContain('the limit on open files is 1024, so the main port keeps only 205 connections');
  } finally {
    for (const socket of idle) socket.destroy();
    await box.stop();
  }
});
