/** Rejected bodies are discarded over several iterations of the event loop. */

import type { IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { createBodyThrottle } from '../../../../app/services/syncstorage/requests/body.ts';

test('an iteration reads 256 KiB and then one more piece of each body, until all have arrived', async () => {
  let pieces = 0;
  const pace = createBodyThrottle(() => {
    pieces += 1;
  });
  const bodies = [0, 1].map(() => new PassThrough({ objectMode: true }));
  for (const body of bodies) {
    for (let count = 0; count < 12; count += 1) body.write(Buffer.alloc(65_536));
    body.end();
    pace(body as unknown as IncomingMessage);
  }
  const perIteration = [];
  while (bodies.some(({ readableEnded }) => !readableEnded)) {
    await nextIteration();
    perIteration.push(pieces);
    pieces = 0;
  }
  expect(Math.max(...perIteration)).toBe(6);
  expect(perIteration.reduce((sum, count) => sum + count)).toBe(24);
});

test('at most 32 bodies are paused, because each holds a buffer', () => {
  const pace = createBodyThrottle(() => undefined);
  const bodies = Array.from({ length: 40 }, () => new PassThrough());
  for (const body of bodies) {
    pace(body as unknown as IncomingMessage);
    body.emit('data', Buffer.alloc(300_000));
  }
  expect(bodies.filter((body) => body.isPaused())).toHaveLength(32);
});
