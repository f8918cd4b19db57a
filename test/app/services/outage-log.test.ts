/** During an outage, anyone can cause 503s and failing heartbeats. Their log lines are limited. */

import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import type { FastifyInstance } from 'fastify';
import { pino } from 'pino';
import { createHttpServer } from '../../../app/platform/http/http-server.ts';
import { createDbwriterServer } from '../../../app/services/dbwriter/server.ts';
import { registerErrorHandlers } from '../../../app/services/webhead/error-responses.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { startTokenService } from '../../support/token-service.ts';
import { openStorageService } from './syncstorage/support/storage-service.ts';

let lines: string[];
const recordingLog = () => pino({}, { write: (line) => void lines.push(line) });
const messages = () => lines.map((line) => (JSON.parse(line) as { msg: string }).msg);
const fail = (message: string) => () => Promise.reject(new StoreUnavailable(message));

beforeEach(() => {
  lines = [];
  jest.spyOn(performance, 'now').mockReturnValue(performance.now());
});
afterEach(() => void jest.restoreAllMocks());

async function flood(app: FastifyInstance, url: string, headers = {}): Promise<void> {
  for (let index = 0; index < 50; index += 1) expect((await app.inject({ url, headers })).statusCode).toBe(503);
}

test('the token server logs 10 failing heartbeats, and 10 responses of 503', async () => {
  const service = await startTokenService({ log: recordingLog(), heartbeat: fail('down'), assign: fail('down') });
  try {
    await flood(service.app, '/__heartbeat__');
    await flood(service.app, '/1.0/sync/1.5', { authorization: `BrowserID ${service.assertion()}` });
  } finally {
    await service.close();
  }
  expect(messages()).toEqual([
    ...Array(10).fill('the health check failed'),
    ...Array(10).fill('returned 503: a dependency is unavailable'),
  ]);
});

test('the webhead logs 10 responses of 503, and still those with another cause', async () => {
  const app = createHttpServer({ bodyBytesMax: 1024, drainMs: 0 });
  registerErrorHandlers(app, recordingLog());
  app.get<{ Params: { cause: string } }>('/:cause', ({ params }) => fail(params.cause)());
  await flood(app, '/overloaded');
  await app.inject('/down');
  await app.close();
  expect(lines.map((line) => (JSON.parse(line) as { reason: string }).reason)).toEqual([
    ...Array(10).fill('overloaded'),
    'down',
  ]);
});

test('the dbwriter logs 10 failing heartbeats', async () => {
  const options = { callers: {}, url: 'http://127.0.0.1', writesMax: 1, now: Date.now, drainMs: 0 };
  const app = createDbwriterServer({ ...options, log: recordingLog(), ping: fail('down') });
  await flood(app, '/__heartbeat__');
  await app.close();
  expect(messages()).toEqual(Array(10).fill('the store is unavailable'));
});

test('the storage service logs 10 failing heartbeats', async () => {
  const service = openStorageService({ lines });
  jest.spyOn(service.admin, 'ping').mockImplementation(fail('down'));
  await flood(service.app, '/__heartbeat__');
  await service.close();
  expect(messages()).toEqual(Array(10).fill('the health check failed'));
});
