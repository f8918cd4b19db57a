/** Queries the event loop delay of a service under test. */

import type { ManagedProcess } from './processes.ts';

/** The module that a service must preload to report its delay, relative to the project root. */
export const LOOP_DELAY_MODULE = './tools/bench/loop-delay.ts';

/** All values are in ms. */
export interface LoopDelay {
  readonly p99: number;
  readonly longest: number;
  /**
   * The most CPU time used between two timer ticks. Unlike `longest`, it is unaffected by other processes. It is 0
   * unless the previous call set `withCpu`.
   */
  readonly longestCpu: number;
}

/**
 * Returns a service's event loop delay since the previous call.
 * @param withCpu also measures `longestCpu` until the next call
 */
export function readLoopDelay({ child }: ManagedProcess, { withCpu = false } = {}): Promise<LoopDelay> {
  return new Promise((resolve) => {
    // Skip other IPC messages, such as a buffered `listening` message.
    const onMessage = (message: unknown) => {
      if (!(message instanceof Object && 'longest' in message)) return;
      child.off('message', onMessage);
      resolve(message as LoopDelay);
    };
    child.on('message', onMessage);
    child.send(withCpu ? 'loop-delay-with-cpu' : 'loop-delay');
  });
}
