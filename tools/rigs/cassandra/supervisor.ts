/**
 * The supervisor process, which manages the network, nodes and files of a local Cassandra test cluster. It removes them
 * all on SIGTERM, or when the process that requested the cluster exits.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { replaceFileSync } from '../../../app/platform/files/atomic-file.ts';
import { explain } from '../../../app/platform/text/explain.ts';
import { createFifoLock } from './fifo-lock.ts';
import { isAlive } from './process-identity.ts';
import { runFiles, type SupervisorRequest, type SupervisorStatus } from './run-files.ts';
import { acquireSlot } from './slot.ts';
import { superviseCluster } from './supervised-cluster.ts';
import { serveSupervisor } from './supervisor-server.ts';

const OWNER_POLL_MS = 500;

/** The only argument is the directory that contains request.json. */
const [, , runFolder = ''] = process.argv;
const files = runFiles(runFolder);
const {
  owner,
  nodesPerRegion,
  begins: initialState,
  productionDelays,
}: SupervisorRequest = JSON.parse(readFileSync(files.request, 'utf8'));
replaceFileSync(files.pid, (temporary) => writeFileSync(temporary, String(process.pid)));
/** The slot reserves an IP address range and network namespaces on this host. */
const slot = acquireSlot(runFolder);

function exit(code: number): never {
  slot.release();
  process.exit(code);
}
process.once('SIGTERM', () => exit(0));
process.once('SIGINT', () => exit(0));
process.once('uncaughtException', (error) => {
  console.error(error);
  exit(1);
});
setInterval(() => {
  if (!isAlive(owner)) exit(0);
}, OWNER_POLL_MS);

const progress: string[] = [];
const reportProgress = (line: string) => progress.push(line);
let phase: SupervisorStatus['phase'] = 'starting';
const fail = (error: unknown) => {
  phase = 'failed';
  console.error(error);
  reportProgress(explain(error));
};

const cluster = await superviseCluster({
  slot: slot.number,
  runFolder,
  nodesPerRegion,
  productionDelays,
  reportProgress,
});
await writeFile(files.ring, JSON.stringify(cluster.description, null, 2));
const acquireLock = createFifoLock(() => cluster.recover().catch(fail));
const status = (): SupervisorStatus => ({
  phase,
  progress,
  nodes: cluster.nodes(),
  cuts: cluster.cuts(),
});
await serveSupervisor(files.socket, { cluster, acquireLock, status });
try {
  if (initialState === 'ready') await cluster.bringUp();
  phase = 'ready';
} catch (error) {
  fail(error);
}
