/** Tests that a test cluster leaks nothing when its owner or supervisor is killed. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, expect, test } from '@jest/globals';
import { listNamespaces } from '../../../../tools/rigs/cassandra/network.ts';
import type { TestClusterDescription } from '../../../../tools/rigs/cassandra/plan.ts';
import { identityOf, isAlive, type ProcessIdentity } from '../../../../tools/rigs/cassandra/process-identity.ts';
import { runFiles } from '../../../../tools/rigs/cassandra/run-files.ts';
import { supervisorClient } from '../../../../tools/rigs/cassandra/supervisor-client.ts';
import { startTestCluster } from '../../../../tools/rigs/cassandra/use-cluster.ts';
import { signalProcess } from '../../../../tools/rigs/processes.ts';
import { until } from '../../../../tools/waiting.ts';
import { describeRing } from '../../../support/cassandra/describe-ring.ts';

/** Generous, for a host that is running other tests. */
const TEST_TIMEOUT_MS = 120_000;
const CLEANUP_TIMEOUT_MS = 90_000;
const POLLING = { timeoutMs: CLEANUP_TIMEOUT_MS, intervalMs: 50 };

interface Owned {
  readonly owner: number;
  readonly supervisor: number;
  readonly runFolder: string;
  /** The Cassandra nodes and their supervisor. */
  readonly processes: readonly ProcessIdentity[];
  readonly slot: number;
}

const killing: number[] = [];
afterEach(() => {
  for (const pid of killing.splice(0)) kill(pid);
});

function kill(pid: number): void {
  try {
    signalProcess(pid, 'SIGKILL');
  } catch {
    // The process has already exited.
  }
}

async function spawnOwner(): Promise<Owned> {
  const program = join(process.cwd(), 'test/tools/rigs/cassandra/children/ring-owner.ts');
  const child = spawn(process.execPath, [program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  killing.push(child.pid ?? 0);
  const [runFolder] = await once(createInterface({ input: child.stdout }), 'line');
  const files = runFiles(runFolder);
  const status = await supervisorClient(files.socket).status();
  const supervisor = Number(readFileSync(files.pid, 'utf8'));
  killing.push(supervisor);
  const { slot }: TestClusterDescription = JSON.parse(readFileSync(files.ring, 'utf8'));
  const nodes = status?.nodes.flatMap(({ pid }) => pid ?? []) ?? [];
  return {
    owner: child.pid ?? 0,
    supervisor,
    runFolder,
    processes: [supervisor, ...nodes].map(identityOf),
    slot,
  };
}

function leftoversOf({ processes, runFolder, slot }: Owned) {
  return {
    processes: processes.filter(isAlive).length,
    namespaces: listNamespaces(slot).length,
    folder: existsSync(runFolder),
  };
}

describeRing('a test cluster', () => {
  test(
    'removes its nodes, network and directory when its owner is killed',
    async () => {
      const owned = await spawnOwner();
      expect(leftoversOf(owned)).toEqual({ processes: 3, namespaces: 5, folder: true });
      kill(owned.owner);
      await until('the cleanup', () => !leftoversOf(owned).folder && leftoversOf(owned).processes === 0, POLLING);
      expect(leftoversOf(owned)).toEqual({ processes: 0, namespaces: 0, folder: false });
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'loses its nodes when its supervisor is killed, and the next cluster cleans up the rest',
    async () => {
      const owned = await spawnOwner();
      kill(owned.supervisor);
      await until('the processes to exit', () => leftoversOf(owned).processes === 0, POLLING);
      expect(leftoversOf(owned)).toEqual({ processes: 0, namespaces: 5, folder: true });
      const next = await startTestCluster({ nodesPerRegion: 1, begins: 'bare' });
      try {
        expect(existsSync(owned.runFolder)).toBe(false);
        const nodes = (await next.status()).nodes.map(({ state }) => state);
        // One node per region, the witness, and a spare.
        expect(nodes).toEqual(['stopped', 'stopped', 'stopped', 'stopped']);
      } finally {
        await next.destroy();
      }
      expect(leftoversOf(owned)).toEqual({ processes: 0, namespaces: 0, folder: false });
    },
    TEST_TIMEOUT_MS,
  );
});
