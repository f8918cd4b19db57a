/**
 * Keeps a test node's garbage collections short. The nodes share the host's cores, so during a repair a collection
 * competes with dozens of their threads, and a pause of half a second can last ten. Its peers then mark the node down.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';

/** The serial collector runs on this thread of the JVM. */
const COLLECTOR_THREAD = 'VM Thread';

/** Gives the collector of a running JVM the highest priority. @throws if the process has exited, or without root */
export function prioritizeGarbageCollection(pid: number): void {
  const collector = readdirSync(`/proc/${pid}/task`).find((thread) => threadName(pid, thread) === COLLECTOR_THREAD);
  if (collector === undefined) throw new Error(`process ${pid} has no thread named "${COLLECTOR_THREAD}"`);
  // On Linux, a priority belongs to a thread, not to its process.
  setPriority(Number(collector), constants.priority.PRIORITY_HIGHEST);
}

/** Returns undefined for a thread that has exited since it was listed. */
function threadName(pid: number, thread: string): string | undefined {
  try {
    return readFileSync(`/proc/${pid}/task/${thread}/comm`, 'utf8').trim();
  } catch {
    return undefined;
  }
}
