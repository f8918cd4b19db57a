/** Tests the log router's PutMetricData call. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { openCloudWatch } from '../../../../app/services/log-router/metrics/cloudwatch.ts';

const bodies: unknown[] = [];
const server = createServer(async (request, response) => {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk);
  bodies.push(JSON.parse(Buffer.concat(chunks).toString()));
  response.writeHead(200, { 'content-type': 'application/x-amz-json-1.0' }).end('{}');
});

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_CLOUDWATCH: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  });
});

afterAll(() => {
  server.close();
  server.closeAllConnections();
});

test('sends all data points in one call, in the configured namespace', async () => {
  const { put, close } = await openCloudWatch({ namespace: 'picl-idp/test', region: 'us-east-1' });
  const data = [
    { MetricName: 'LinesRefused', Value: 2 },
    { MetricName: 'BytesWaiting', Value: 17 },
  ];
  await put(data).finally(close);
  expect(bodies).toEqual([{ Namespace: 'picl-idp/test', MetricData: data }]);
});
