/** Tests that a copy of a Cassandra node's disk contains no usable token, verifier, key or code. */

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { takeSnapshot } from '../../../../tools/rigs/cassandra/management.ts';
import type { TestNode } from '../../../../tools/rigs/cassandra/plan.ts';
import { runAccountLifecycle, secretsIn } from '../../../support/account-lifecycle.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';
import { readSstable } from '../../../support/cassandra/sstable.ts';
import { openStoreFixture } from '../../../support/store-fixture.ts';
import { useSharedCluster } from './shared-cluster.ts';
import { backingOver } from './test-store.ts';

/** The system table that holds Paxos proposals. */
const PROPOSALS = { keyspace: 'system', table: 'paxos' };
const DUMP_TIMEOUT_MS = 300_000;

describeRing("a snapshot of a Cassandra node's disk", () => {
  const shared = useSharedCluster();

  /** Reads the node's decompressed SSTables, commit logs and hints. */
  const dumpOf = async (node: TestNode) => {
    const folder = shared.ring.folderOf(node);
    // Read the logs first, because the snapshot's flush lets Cassandra discard them.
    const logs = await readLogs(folder);
    const snapshot = `stolen-${Date.now()}`;
    await takeSnapshot(node, snapshot, ['picl', 'picl_claims', PROPOSALS.keyspace]);
    const ofOurs = new RegExp(
      `/(?:picl|picl_claims|${PROPOSALS.keyspace}/${PROPOSALS.table}-)[^ ]*/${snapshot}/.*-Data.db$`,
    );
    const files = await readdir(folder, { recursive: true });
    const tables = files.filter((file) => ofOurs.test(`/${file}`)).map((file) => join(folder, file));
    return { tables, unpacked: Buffer.concat(await Promise.all(tables.map(readSstable))), logs };
  };

  test(
    'contains no account secrets in SSTables, Paxos state or commit logs',
    async () => {
      const fixture = await openStoreFixture({ backing: backingOver(shared) });
      const email = `Somebody-${Date.now()}@Example.org`;
      const { secrets, uid } = await runAccountLifecycle(fixture, email);
      expect(secrets.size).toBeGreaterThan(40);
      const [node] = shared.ring.nodes;
      if (node === undefined) throw new Error('the cluster has no nodes');
      const { tables, unpacked, logs } = await dumpOf(node);
      for (const table of ['accounts', 'sessions', 'one_time_tokens', 'paxos'])
        expect(tables.filter((file) => file.includes(`/${table}-`))).not.toEqual([]);
      // Positive control: plaintext values must be found, which shows that decompression and matching work.
      const plaintext = new Map([
        ['e-mail', Buffer.from(email)],
        ['uid', Buffer.from(uid)],
      ]);
      expect(secretsIn(unpacked, plaintext)).toEqual(['e-mail', 'uid']);
      expect(secretsIn(Buffer.concat([unpacked, ...logs]), secrets)).toEqual([]);
      await fixture.close();
    },
    DUMP_TIMEOUT_MS,
  );
});

/** Reads commit logs and hints, skipping files that are deleted meanwhile. */
async function readLogs(folder: string): Promise<readonly Buffer[]> {
  const files = await readdir(folder, { recursive: true });
  const logs = files.filter((file) => /(?:commitlog|hints)\/[^/]+\.(?:log|hints)$/.test(file));
  return Promise.all(
    logs.map((log) =>
      readFile(join(folder, log)).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return Buffer.alloc(0);
        throw error;
      }),
    ),
  );
}
