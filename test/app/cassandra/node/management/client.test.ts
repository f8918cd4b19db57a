/**
 * Tests the JMX client with responses recorded from Jolokia 2.2.9 and Cassandra 5.0.9. `health/program.ring.test.ts`
 * uses a real node.
 */

import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, test } from '@jest/globals';
import * as z from 'zod';
import {
  createManagementClient,
  jmxExec,
  jmxRead,
  jmxWrite,
  type ManagementClient,
  managementUrl,
} from '../../../../../app/cassandra/node/management/client.ts';

const STORAGE = 'org.apache.cassandra.db:type=StorageService';
const SNITCH = 'org.apache.cassandra.db:type=EndpointSnitchInfo';

const cleanUps: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0)) await cleanUp();
});

/** Creates a client for a fake Jolokia server. */
async function clientOf(listener: RequestListener, timeoutMs = 60_000): Promise<ManagementClient> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = managementUrl((server.address() as AddressInfo).port);
  const client = createManagementClient({ url, timeoutMs });
  cleanUps.push(() => {
    server.close();
    server.closeAllConnections();
    return client.close();
  });
  return client;
}

function answering(...replies: readonly unknown[]): Promise<ManagementClient> {
  return clientOf((_request, response) => response.end(JSON.stringify(replies)));
}

const MODE = jmxRead(STORAGE, { OperationMode: z.string() });
const MODE_REPLY = {
  request: { mbean: STORAGE, attribute: ['OperationMode'], type: 'read' },
  value: { OperationMode: 'NORMAL' },
  status: 200,
  timestamp: 1795574025,
};

describe('JMX requests', () => {
  test('are sent as one batch, with results in order', async () => {
    let asked: unknown;
    const client = await clientOf(async (request, response) => {
      const chunks: Buffer[] = [];
      for await (const chunk of request) chunks.push(chunk as Buffer);
      asked = { method: request.method, url: request.url, body: JSON.parse(Buffer.concat(chunks).toString()) };
      response.end(
        JSON.stringify([
          MODE_REPLY,
          { request: {}, value: 64, status: 200, timestamp: 1795574084 },
          { request: {}, value: 'dc1', status: 200, timestamp: 1795574045 },
        ]),
      );
    });
    const answers = await client.request(
      MODE,
      jmxWrite(STORAGE, 'CompactionThroughputMbPerSec', 32),
      jmxExec(SNITCH, { operation: 'getDatacenter(java.lang.String)', parameters: ['127.0.32.1'] }, z.string()),
    );
    expect(answers).toEqual([{ OperationMode: 'NORMAL' }, 64, 'dc1']);
    expect(asked).toEqual({
      method: 'POST',
      url: '/jolokia/',
      body: [
        { type: 'read', mbean: STORAGE, attribute: ['OperationMode'] },
        { type: 'write', mbean: STORAGE, attribute: 'CompactionThroughputMbPerSec', value: 32 },
        { type: 'exec', mbean: SNITCH, operation: 'getDatacenter(java.lang.String)', arguments: ['127.0.32.1'] },
      ],
    });
  });

  test('fail with REFUSED for an unregistered MBean', async () => {
    const client = await answering({
      request: { mbean: STORAGE, type: 'read' },
      error_type: 'javax.management.InstanceNotFoundException',
      error: `javax.management.InstanceNotFoundException : ${STORAGE}`,
      status: 404,
    });
    await expect(client.request(MODE)).rejects.toMatchObject({
      code: 'REFUSED',
      message: `Cassandra refused reading OperationMode of ${STORAGE}: javax.management.InstanceNotFoundException : ${STORAGE}`,
    });
  });

  test('fail with REFUSED for an unknown operation', async () => {
    const client = await answering({
      request: { mbean: SNITCH, type: 'exec', operation: 'nope' },
      error_type: 'java.lang.IllegalArgumentException',
      error: `java.lang.IllegalArgumentException : No operation nope found on MBean ${SNITCH}`,
      status: 400,
    });
    await expect(
      client.request(jmxExec(SNITCH, { operation: 'nope', parameters: [] }, z.string())),
    ).rejects.toMatchObject({
      code: 'REFUSED',
      message: `Cassandra refused calling nope of ${SNITCH}: java.lang.IllegalArgumentException : No operation nope found on MBean ${SNITCH}`,
    });
  });

  test('fail with UNEXPECTED if a result does not match its schema', async () => {
    const client = await answering({ ...MODE_REPLY, value: { OperationMode: 7 } });
    await expect(client.request(MODE)).rejects.toMatchObject({
      code: 'UNEXPECTED',
      message: `unexpected JMX response from Cassandra: reading OperationMode of ${STORAGE} returned an invalid value: OperationMode: Invalid input: expected string, received number`,
    });
  });

  test('fail with UNEXPECTED if a result is missing', async () =>
    expect((await answering(MODE_REPLY)).request(MODE, MODE)).rejects.toMatchObject({
      code: 'UNEXPECTED',
      message: 'unexpected JMX response from Cassandra: expected 2 results',
    }));
});

describe('a client', () => {
  test('reports a refused connection', () => {
    const client = createManagementClient({ url: managementUrl(1) });
    cleanUps.push(() => client.close());
    return expect(client.request(MODE)).rejects.toMatchObject({
      code: 'UNREACHABLE',
      message: expect.stringMatching(/^Cassandra's JMX endpoint is not responding: .*ECONNREFUSED 127\.0\.0\.1:1$/),
    });
  });

  test('times out waiting for headers', async () => {
    const client = await clientOf(() => undefined, 50);
    await expect(client.request(MODE)).rejects.toMatchObject({ code: 'UNREACHABLE' });
  });

  test('times out waiting for the body', async () => {
    const client = await clientOf((_request, response) => response.write('[{"value":'), 50);
    await expect(client.request(MODE)).rejects.toMatchObject({ code: 'UNREACHABLE' });
  });

  test('limits the response size', async () => {
    const client = await clientOf((_request, response) => response.end(`[${' '.repeat(1_048_576)}]`));
    await expect(client.request(MODE)).rejects.toMatchObject({
      code: 'UNREACHABLE',
      message: expect.stringMatching(/^Cassandra's JMX endpoint is not responding: .*max size/),
    });
  });

  test('rejects a body that is not JSON', async () => {
    const client = await clientOf((_request, response) => response.end('<h1>Welcome</h1>'));
    await expect(client.request(MODE)).rejects.toMatchObject({ code: 'UNEXPECTED' });
  });

  test('rejects an HTTP error page', async () => {
    const client = await clientOf((_request, response) => response.writeHead(404).end('<h1>404 Not Found</h1>'));
    await expect(client.request(MODE)).rejects.toMatchObject({
      code: 'UNEXPECTED',
      message: 'unexpected JMX response from Cassandra: HTTP status 404',
    });
  });

  test('rejects a request while 16 are pending', async () => {
    const client = await clientOf(() => undefined, 1000);
    const waiting = Array.from({ length: 16 }, () => client.request(MODE).catch(() => undefined));
    await expect(client.request(MODE)).rejects.toMatchObject({
      code: 'UNREACHABLE',
      message: "Cassandra's JMX endpoint is not responding: more than 16 requests are pending",
    });
    await Promise.all(waiting);
  });
});
