/** Tests the per-peer metrics, with responses recorded from Jolokia 2.2.9 and Cassandra 5.0.9. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from '@jest/globals';
import {
  createDeltaTracker,
  readDroppedHints,
  readMessageDelays,
} from '../../../../../app/cassandra/node/health/peer-metrics.ts';
import { createManagementClient, type ManagementClient } from '../../../../../app/cassandra/node/management/client.ts';

const METRICS = 'org.apache.cassandra.metrics';

let cleanUp: (() => Promise<void>) | undefined;
afterEach(() => cleanUp?.());

async function answering(reply: object): Promise<ManagementClient> {
  const server = createServer((_request, response) => response.end(JSON.stringify([reply])));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const client = createManagementClient({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  cleanUp = async () => {
    await client.close();
    server.close();
    server.closeAllConnections();
  };
  return client;
}

test('counts dropped hints by target node', async () => {
  const management = await answering({
    value: {
      [`${METRICS}:name=Hints_not_stored-/10.0.0.1.7000,type=HintsService`]: { Count: 12 },
      [`${METRICS}:name=Hints_for_unowned_ranges,type=HintsService`]: { Count: 3 },
      [`${METRICS}:name=Hints_created-/10.0.0.2.7000,type=HintsService`]: { Count: 1 },
    },
    status: 200,
  });
  expect(await readDroppedHints(management)).toEqual({ '10.0.0.1': 12 });
});

test('reports message latency in milliseconds, by data center', async () => {
  const management = await answering({
    value: {
      [`${METRICS}:name=us-west-2-Latency,type=Messaging`]: { '99thPercentile': 105_778, '50thPercentile': 51_012 },
    },
    status: 200,
  });
  expect(await readMessageDelays(management)).toEqual({ 'us-west-2': { p50: 51.012, p99: 105.778 } });
});

test('reports no latency before any message has arrived', async () => {
  const error = `javax.management.InstanceNotFoundException : No MBean with pattern ${METRICS}:type=Messaging,name=*-Latency found for reading attributes`;
  expect(await readMessageDelays(await answering({ error, status: 404 }))).toStrictEqual({});
});

test('converts counters to increases, including after a Cassandra restart', () => {
  const growth = createDeltaTracker();
  expect(growth({ '10.0.0.1': 12 })).toStrictEqual({});
  expect(growth({ '10.0.0.1': 15, '10.0.0.2': 4 })).toEqual({ '10.0.0.1': 3, '10.0.0.2': 4 });
  expect(growth({ '10.0.0.1': 15, '10.0.0.2': 4 })).toStrictEqual({});
  expect(growth({ '10.0.0.1': 2 })).toEqual({ '10.0.0.1': 2 });
});
