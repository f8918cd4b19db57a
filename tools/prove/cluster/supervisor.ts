/**
 * The process that manages a test cluster's network, nodes and files. It removes them all on SIGTERM, or when its owner
 * exits.
 */

import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { explain } from '../../../app/cli/explain.ts';
import { createFifoLock } from './fifo-lock.ts';
import { isAlive } from './process-identity.ts';
import { runFiles, type SupervisorRequest, type SupervisorStatus } from './run-files.ts';
import { takeSlot } from './slot.ts';
import { superviseCluster } from './supervised-cluster.ts';
import { serveSupervisor } from './supervisor-server.ts';

const OWNER_POLL_MS = 500;

/** The only argument is the directory that contains request.json. */
const [, , runFolder = ''] = process.argv;
const files = runFiles(runFolder);
const { owner, nodesPerRegion, begins }: SupervisorRequest = JSON.parse(readFileSync(files.request, 'utf8'));
writeFileSync(`${files.pid}.new`, String(process.pid));
renameSync(`${files.pid}.new`, files.pid);
const slot = takeSlot(runFolder);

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
const tell = (line: string) => progress.push(line);
let phase: SupervisorStatus['phase'] = 'starting';
const fail = (error: unknown) => {
  phase = 'failed';
  console.error(error);
  tell(explain(error));
};

const ring = await superviseCluster({ slot: slot.number, runFolder, nodesPerRegion, tell });
await writeFile(files.ring, JSON.stringify(ring.description, null, 2));
const takeTurn = createFifoLock(() => ring.mend().catch(fail));
const status = (): SupervisorStatus => ({
  phase,
  progress,
  nodes: ring.nodes(),
  cuts: ring.cuts(),
});
await serveSupervisor(files.socket, { ring, takeTurn, status });
try {
  if (begins === 'ready') await ring.bringUp();
  phase = 'ready';
} catch (error) {
  fail(error);
}
