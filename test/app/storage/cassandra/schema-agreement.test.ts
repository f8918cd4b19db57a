/** Tests waiting for schema agreement when a node is slow. */

import { expect, test } from '@jest/globals';
import { awaitAgreement, SchemaDisagreement } from '../../../../app/storage/cassandra/schema-agreement.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';

const ADDRESS = '10.0.0.1';

/** Simulates a one-node cluster whose first `late` reads time out. */
function slowCluster(late: number) {
  let time = 0;
  let reads = 0;
  const read = async (cql: string) => {
    reads += 1;
    if (reads <= late) throw new StoreUnavailable('a Cassandra node did not respond in time', { outcomeUnknown: true });
    return cql.includes('system.local') ? [{ address: ADDRESS, schema_version: 'one' }] : [];
  };
  const sleep = async (milliseconds: number) => {
    time += milliseconds;
  };
  return { client: { read }, parts: { nodes: [ADDRESS], now: () => time, sleep, agreementTimeoutMs: 1000 } };
}

test('retries after a timeout', async () => {
  const { client, parts } = slowCluster(3);
  await expect(awaitAgreement(client, parts)).resolves.toBeUndefined();
});

test('fails with the last error if the node never responds', async () => {
  const { client, parts } = slowCluster(Number.POSITIVE_INFINITY);
  await expect(awaitAgreement(client, parts)).rejects.toThrow(SchemaDisagreement);
  await expect(awaitAgreement(client, parts)).rejects.toThrow('a Cassandra node did not respond in time');
});
