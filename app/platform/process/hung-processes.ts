/** Finds supervised processes that hang. A parent pings its children over IPC, and each pings its own before it responds. */

import type { ChildProcess } from 'node:child_process';

/** A child waits this much less than its parent, so that a hung grandchild is not blamed on the child. */
const NESTING_MARGIN_MS = 500;
/** A process cannot respond while it loads its code, so it has this long for its first response. */
const START_TIMEOUT_MS = 30_000;

export interface HungProcess {
  readonly name: string;
  readonly pid: number;
}

interface Message {
  readonly ping?: { readonly timeoutMs: number };
  readonly hungProcesses?: readonly HungProcess[];
}

type Ping = (timeoutMs: number) => Promise<readonly HungProcess[]>;

/** One for each running child of this process. */
const pings = new Set<Ping>();

/** @returns the descendants of this process that do not respond in time */
export async function findHungProcesses(timeoutMs: number): Promise<readonly HungProcess[]> {
  const results = await Promise.all([...pings].map((ping) => ping(timeoutMs)));
  return results.flat();
}

/** Includes a child in {@link findHungProcesses} until it exits. A child without an IPC channel is ignored. */
export function watchForHangs(name: string, child: ChildProcess): void {
  const { pid } = child;
  if (pid === undefined || !child.connected) return;
  let mustRespondFrom = performance.now() + START_TIMEOUT_MS;
  let isSending = false;
  const waiting = new Set<(hung: readonly HungProcess[]) => void>();
  const ping: Ping = (timeoutMs) =>
    new Promise((resolve) => {
      const finish = (hung: readonly HungProcess[]) => {
        clearTimeout(timer);
        waiting.delete(finish);
        resolve(hung);
      };
      const timer = setTimeout(() => finish(performance.now() < mustRespondFrom ? [] : [{ name, pid }]), timeoutMs);
      waiting.add(finish);
      // Once a hung child's channel is full, further pings would pile up in this process.
      if (isSending) return;
      isSending = true;
      child.send({ ping: { timeoutMs: timeoutMs - NESTING_MARGIN_MS } } satisfies Message, () => {
        isSending = false;
      });
    });
  pings.add(ping);
  child.on('message', ({ hungProcesses }: Message) => {
    if (hungProcesses === undefined) return;
    mustRespondFrom = 0;
    for (const finish of waiting) finish(hungProcesses);
  });
  child.once('exit', () => {
    pings.delete(ping);
    for (const finish of waiting) finish([]);
  });
}

export function respondToPings(): void {
  process.on('message', async ({ ping }: Message) => {
    if (ping === undefined) return;
    const response: Message = { hungProcesses: await findHungProcesses(ping.timeoutMs) };
    // The callback ignores a channel that has closed meanwhile.
    process.send?.(response, () => undefined);
  });
}
