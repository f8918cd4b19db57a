/**
 * Identifies a process by pid and start time, because pids are reused. Outside Linux, where test clusters do not run,
 * it uses only the pid.
 */

import { readFileSync } from 'node:fs';

export interface ProcessIdentity {
  readonly pid: number;
  /** In clock ticks since boot. */
  readonly startedAt: string;
}

/** The index of `starttime` in /proc/PID/stat, where the process state has index 0. */
const START_TIME_FIELD = 19;

/** @throws Error when there is no such process. */
export function identityOf(pid: number): ProcessIdentity {
  const startedAt = readStartTime(pid);
  if (startedAt === undefined) throw new Error(`no process ${pid}`);
  return { pid, startedAt };
}

/** A zombie process counts as exited. */
export function isAlive({ pid, startedAt }: ProcessIdentity): boolean {
  return readStartTime(pid) === startedAt;
}

function readStartTime(pid: number): string | undefined {
  if (process.platform !== 'linux') return '0';
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return undefined;
  }
  // Parse from the last closing parenthesis, because the command name before it may contain spaces and parentheses.
  const [state, ...fields] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return state === 'Z' || state === 'X' ? undefined : fields[START_TIME_FIELD - 1];
}
