/**
 * The clock by which versions expire. It is the steady clock, so a wrong system time expires nothing early.
 *
 * A version's `savedAt` stays a system time where possible, because older releases compare it with theirs. The steady
 * time falls behind that during a long shutdown, which delays expiry. So it catches up by the lag that has lasted for
 * a whole retention period: every version that is not yet due was saved with at least that lag.
 */

import type { DatabaseSync } from 'node:sqlite';
import { DAY_MS, HOUR_MS } from '../../../../platform/durations.ts';
import { nextSteadyTime, type Uptime } from '../../../../platform/time/steady-clock.ts';
import { fromSyncTime, toSyncTime } from '../../times.ts';

/** A reboot counts the time since the saved reading, up to a day. More frequent writes would keep an idle disk awake. */
const SAVE_INTERVAL_MS = HOUR_MS;

export interface HostClocks {
  /** The system time, in hundredths of a second since the epoch. */
  readonly now: () => number;
  readonly readUptime: () => Uptime;
}

/** Times are in hundredths of a second since the epoch. */
export interface ExpiryClock {
  /** The time with which a version is saved now. */
  savedAt(): number;
  /** Versions that were saved at this time or earlier have expired. */
  cutoff(): number;
  /** Saves a reading if one is due. Call it regularly. */
  tick(): void;
}

/** The row of `passwordHistoryClock`. Times are in ms. */
interface State {
  systemAt: number;
  steadyAt: number;
  bootId: string;
  uptimeMs: number;
  /** The steady time since which the system time has always been at least `lagMs` ahead of it. */
  lagSince: number;
  lagMs: number;
}

/** Call it in a transaction, because it saves the first reading. */
export function startExpiryClock(database: DatabaseSync, days: number, { now, readUptime }: HostClocks): ExpiryClock {
  const retentionMs = days * DAY_MS;
  const select = database.prepare(
    'SELECT systemAt, steadyAt, bootId, uptimeMs, lagSince, lagMs FROM passwordHistoryClock',
  );
  const save = database.prepare(
    'INSERT OR REPLACE INTO passwordHistoryClock VALUES (1, :systemAt, :steadyAt, :bootId, :uptimeMs, :lagSince, :lagMs)',
  );

  const next = (last: State | undefined): State => {
    const systemAt = fromSyncTime(now());
    const uptime = readUptime();
    const previous = last && {
      madeAt: last.systemAt,
      steadyAt: last.steadyAt,
      uptime: { bootId: last.bootId, ms: last.uptimeMs },
    };
    const steadyAt = nextSteadyTime(previous, systemAt, uptime);
    const reading = { systemAt, steadyAt, bootId: uptime.bootId, uptimeMs: uptime.ms };
    const currentLagMs = Math.max(0, systemAt - steadyAt);
    if (last === undefined || last.lagMs === 0) return { ...reading, lagSince: steadyAt, lagMs: currentLagMs };
    const lagMs = Math.min(last.lagMs, currentLagMs);
    if (steadyAt - last.lagSince < retentionMs) return { ...reading, lagSince: last.lagSince, lagMs };
    return { ...reading, steadyAt: steadyAt + lagMs, lagSince: steadyAt + lagMs, lagMs: currentLagMs - lagMs };
  };

  let state = next(select.get() as State | undefined);
  let saved = state;
  save.run({ ...state });
  const read = () => {
    state = next(state);
    return state;
  };
  return {
    savedAt: () => {
      const { systemAt, steadyAt } = read();
      return toSyncTime(Math.max(systemAt, steadyAt));
    },
    cutoff: () => toSyncTime(read().steadyAt - retentionMs),
    tick: () => {
      if (read().steadyAt - saved.steadyAt < SAVE_INTERVAL_MS) return;
      saved = state;
      save.run({ ...state });
    },
  };
}
