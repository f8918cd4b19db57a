/**
 * Starts a local Cassandra test cluster, either shared by all test files of a run or private to the caller. A detached
 * supervisor process runs the nodes.
 */

import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { missingClusterPrerequisites } from './prerequisites.ts';
import { identityOf, type ProcessIdentity } from './process-identity.ts';
import { runFiles, type SupervisorRequest } from './run-files.ts';
import { RUN_FOLDER_PREFIX } from './slot.ts';
import { supervisorClient } from './supervisor-client.ts';
import { acquireTestCluster, type TestCluster } from './test-cluster.ts';

/** A loaded host takes minutes to start seven JVMs. */
const START_TIMEOUT_MS = 900_000;
/** Timeout for a `beforeAll` that acquires the cluster. It includes waiting for other test files to release it. */
export const CLUSTER_WAIT_TIMEOUT_MS = 2_700_000;
const POLL_INTERVAL_MS = 200;

/**
 * Acquires the test run's shared cluster until `close`. The first caller starts it, and it is destroyed when the run
 * finishes. If PICL_IDP_RING is set, uses the running cluster in that directory instead.
 */
export async function useTestCluster(): Promise<TestCluster> {
  const existingFolder = process.env['PICL_IDP_RING'];
  if (existingFolder) return acquireWhenReady(existingFolder, { printProgress: false });
  const { runFolder, isNew } = await ensureSharedCluster();
  return acquireWhenReady(runFolder, { printProgress: isNew });
}

interface StartClusterOptions {
  /** 1 to 3 nodes in each of the two serving regions. @default 3 */
  readonly nodesPerRegion?: number;
  /** The initial state. `bare` creates the network and secrets but starts no node. @default 'ready' */
  readonly begins?: SupervisorRequest['begins'];
  /** Keeps Cassandra's gossip, ring and schema delays, and production's `cassandra.yaml`. @default false */
  readonly productionDelays?: boolean;
}

/** Starts a private cluster, which is destroyed when this process exits. */
export async function startTestCluster({
  nodesPerRegion = 3,
  begins = 'ready',
  productionDelays = false,
}: StartClusterOptions = {}): Promise<TestCluster> {
  checkPrerequisites();
  const runFolder = await mkdtemp(join(tmpdir(), RUN_FOLDER_PREFIX));
  await startSupervisor(runFolder, { owner: identityOf(process.pid), nodesPerRegion, begins, productionDelays });
  return acquireWhenReady(runFolder, { printProgress: begins === 'ready' });
}

/** @throws Error that lists the missing prerequisites. */
function checkPrerequisites(): void {
  const missing = missingClusterPrerequisites();
  if (missing.length > 0) throw new Error(`cannot run a test cluster, because this host lacks ${missing.join('; ')}`);
}

async function ensureSharedCluster(): Promise<RunFolder> {
  checkPrerequisites();
  const claimed = claimRunFolder();
  const { runFolder, owner, isNew } = claimed;
  if (isNew) await startSupervisor(runFolder, { owner, nodesPerRegion: 3, begins: 'ready', productionDelays: false });
  return claimed;
}

interface RunFolder {
  readonly runFolder: string;
  readonly owner: ProcessIdentity;
  /** Whether the caller is the first in this test run, and must do the one-time setup. */
  readonly isNew: boolean;
}

/** Returns the test run's directory. The first caller creates it. */
export function claimRunFolder(): RunFolder {
  const owner = findRunOwner();
  const runFolder = join(tmpdir(), `${RUN_FOLDER_PREFIX}${owner.pid}-${owner.startedAt}`);
  try {
    mkdirSync(runFolder, { mode: 0o700 });
    return { runFolder, owner, isNew: true };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return { runFolder, owner, isNew: false };
    throw error;
  }
}

/** Returns Jest's main process, which outlives its workers, or this process outside Jest. */
function findRunOwner(): ProcessIdentity {
  return identityOf(Number(process.env['PICL_IDP_TEST_RUN'] ?? process.pid));
}

async function startSupervisor(runFolder: string, request: SupervisorRequest): Promise<void> {
  const files = runFiles(runFolder);
  await writeFile(files.request, JSON.stringify(request));
  const log = openSync(files.log, 'a');
  const program = join(process.cwd(), 'tools/rigs/cassandra/supervisor.ts');
  const args = [program, runFolder];
  const supervisor = spawn(process.execPath, args, { detached: true, stdio: ['ignore', log, log] });
  closeSync(log);
  supervisor.unref();
}

interface WaitOptions {
  /** Whether to copy the supervisor's progress to stderr. */
  readonly printProgress: boolean;
}

async function acquireWhenReady(runFolder: string, options: WaitOptions): Promise<TestCluster> {
  await waitUntilReady(runFolder, options);
  return acquireTestCluster(runFolder);
}

/** @throws Error with the reason if the cluster fails to start. */
async function waitUntilReady(runFolder: string, { printProgress }: WaitOptions): Promise<void> {
  const files = runFiles(runFolder);
  const supervisor = supervisorClient(files.socket);
  const deadline = Date.now() + START_TIMEOUT_MS;
  let printedLines = 0;
  for (;;) {
    const status = await supervisor.status();
    if (printProgress && status !== undefined) {
      for (const line of status.progress.slice(printedLines)) process.stderr.write(`cluster: ${line}\n`);
      printedLines = status.progress.length;
    }
    if (status?.phase === 'ready') return;
    if (status?.phase === 'failed' || Date.now() > deadline) {
      const log = await readFile(files.log, 'utf8').catch(() => '');
      throw new Error(`the test cluster did not start: ${status?.progress.at(-1) ?? 'no supervisor'}\n${log}`);
    }
    await sleep(POLL_INTERVAL_MS);
  }
}
