/** Asks RDS to move a global database's writer, and waits until it has. Every operation is safe to repeat. */

import { timeoutOptions } from '../../../app/platform/aws/aws.ts';
import { globalDatabaseName } from '../../../lib/model/names.ts';
import { callRds, type GlobalDatabase, readGlobalDatabase, waitForRds } from '../../aws/rds.ts';
import type { AuroraAccess } from '../aurora/access.ts';

/** RDS takes a few minutes. This stays below the 20 idle minutes after which Session Manager closes a tunnel. */
export const MOVE_TIMEOUT_MS = 15 * 60_000;

export interface RdsMoves {
  /** The state that was read last. */
  state(): GlobalDatabase;
  /** A managed switchover or, with `mayLoseData`, failover. */
  moveWriter(from: string, mayLoseData: boolean): Promise<void>;
  /** Removes the target from the global database, unless RDS has made it the writer already. */
  detach(): Promise<void>;
}

/** @param target the region that gets the writer. Only a switchover calls RDS in the other region. */
export function createRdsMoves(
  access: Pick<AuroraAccess, 'environment' | 'database' | 'cluster'>,
  target: string,
  print: (line: string) => void,
): RdsMoves {
  const { environment } = access;
  const GlobalClusterIdentifier = globalDatabaseName(environment);
  let state = access.database;
  const refresh = async () => {
    state = (await readGlobalDatabase(environment, target)) ?? state;
  };
  const wait = (what: string, reasonToWait: () => string | undefined) =>
    waitForRds({ what, timeoutMs: MOVE_TIMEOUT_MS, print }, () => refresh().then(reasonToWait));
  const isMoved = () => state.writerRegion === target && (state.moving?.to ?? target) === target;

  const request = async (from: string, mayLoseData: boolean) => {
    const input = { GlobalClusterIdentifier, TargetDbClusterIdentifier: (await access.cluster(target)).DBClusterArn };
    // RDS expects a switchover in the writer's region, and a failover in the region that takes over.
    await (mayLoseData
      ? callRds(target, 'start the failover', (rds) =>
          rds.failoverGlobalCluster({ ...input, AllowDataLoss: true }, timeoutOptions()),
        )
      : callRds(from, 'start the switchover', (rds) => rds.switchoverGlobalCluster(input, timeoutOptions())));
  };

  /** Requests the move, unless an interrupted run has. RDS accepts a request only after any other operation ends. */
  const start = async (from: string, mayLoseData: boolean) => {
    const { moving } = state;
    if (moving?.to === target && moving.mayLoseData === mayLoseData && !moving.isCancelling) return;
    const other = moving?.mayLoseData ? 'failover' : 'switchover';
    const advice = mayLoseData ? ' (if it stalls, run this command with --detach)' : '';
    await wait(`the end of the earlier ${other}${advice}`, () =>
      state.moving === undefined || isMoved() ? undefined : `the global database is ${state.status}`,
    );
    if (!isMoved()) await request(from, mayLoseData);
  };

  const move = async (from: string, mayLoseData: boolean) => {
    await start(from, mayLoseData);
    let hasBegun = state.moving !== undefined;
    await wait(`the writer in ${target}`, () => {
      const hasEnded = hasBegun && state.moving === undefined && state.status === 'available';
      hasBegun ||= state.moving !== undefined;
      if (isMoved() || hasEnded || state.moving?.isCancelling) return undefined;
      return `the global database is ${state.status}, with its writer in ${from}`;
    });
    if (!isMoved()) throw new Error(`RDS cancelled the operation, and the writer stays in ${from}`);
  };

  return {
    state: () => state,
    moveWriter: async (from, mayLoseData) => {
      await refresh();
      if (state.moving?.mayLoseData && !state.moving.isCancelling && !mayLoseData)
        throw new Error(
          `a failover to ${state.moving.to} is in progress: complete it with npx picl-idp region promote`,
        );
      await move(from, mayLoseData).catch((cause: unknown) => {
        if (!mayLoseData) throw cause;
        throw new Error('the failover did not complete (if RDS keeps refusing it, add --detach)', { cause });
      });
    },
    detach: async () => {
      await refresh();
      if (isMoved() || !state.regions.includes(target)) return;
      const { DBClusterArn: DbClusterIdentifier } = await access.cluster(target);
      await callRds(target, 'detach the cluster', (rds) =>
        rds.removeFromGlobalCluster({ GlobalClusterIdentifier, DbClusterIdentifier }, timeoutOptions()),
      );
      await wait(`the detach of ${target}`, () =>
        state.regions.includes(target) ? 'it is still part of the global database' : undefined,
      );
    },
  };
}
