/**
 * Runs one OpenSearch server for a whole test run: `keeper.ts FOLDER PID`. It writes the server's URL into the folder.
 * When process PID exits, or on a signal, it stops the server and deletes the folder.
 */

import { rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { writeFileAtomically } from '../../app/platform/files/atomic-file.ts';
import { startOpenSearch } from './server.ts';

const POLL_INTERVAL_MS = 1000;

const [, , folder = '', testRunPid = ''] = process.argv;
const shutdown = new AbortController();
process.on('SIGTERM', () => shutdown.abort()).on('SIGINT', () => shutdown.abort());
await writeFile(join(folder, 'supervisor.pid'), String(process.pid));

const server = await startOpenSearch(join(folder, 'data')).catch(async (error: unknown) => {
  // Pass the error to the waiting tests.
  await publishResult(`${error}`);
});
if (server !== undefined) await publishResult(server.url);
while (!shutdown.signal.aborted && isAlive(Number(testRunPid))) {
  await wait(POLL_INTERVAL_MS, undefined, { signal: shutdown.signal }).catch(() => undefined);
}
await server?.stop();
rmSync(folder, { recursive: true, force: true });

async function publishResult(urlOrError: string): Promise<void> {
  await writeFileAtomically(join(folder, 'answer'), urlOrError);
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
