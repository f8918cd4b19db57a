/**
 * `picl-idp ring roll`: lists the Cassandra nodes that need a restart, and restarts them one at a time after
 * confirmation.
 */

import type { ClusterPlan } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { type OperationOptions, runOperation, type Terminal } from '../operation.ts';
import { type NodeReport, surveyNodes } from '../survey.ts';
import { type RollProgress, rollingRestart, unhealthyError } from './roll.ts';
import { type RollSelection, restartReason, selectNodes } from './selection.ts';

export interface RollOptions extends OperationOptions {
  readonly node?: string;
  readonly all: boolean;
  /** Also restarts nodes that started before this time, in epoch ms. */
  readonly startedBefore?: number;
}

/** Estimated time from terminating an instance until Cassandra serves on its replacement. */
export const MINUTES_PER_RESTART = 5;

/** @throws the errors of `runOperation` and `rollingRestart`. */
export async function rollAndPrint(
  environment: string | undefined,
  options: RollOptions,
  terminal: Terminal,
): Promise<void> {
  const { json, node, all, dryRun } = options;
  const print = (progress: RollProgress) =>
    terminal.output.log(json ? JSON.stringify(progress) : formatRollProgress(progress));
  let unhealthy: readonly NodeReport[] = [];
  try {
    await runOperation(environment, { ...options, ...terminal }, async ({ plan, hosts, clock }) => {
      const selection: RollSelection = {
        node,
        startedBefore: options.startedBefore ?? (all || node !== undefined ? clock.now() : undefined),
      };
      const selected = selectNodes(plan, selection).map(({ name }) => name);
      const reports = await surveyNodes(hosts, plan.nodes);
      const toRestart = reports.filter(
        (report) => selected.includes(report.node.name) && restartReason(report, selection) !== undefined,
      );
      unhealthy = reports.filter(({ fault }) => fault !== undefined);
      let restarted: readonly string[] | undefined;
      return {
        announcement: [...announcement(plan, { reports, toRestart, selection })],
        ...(toRestart.length === 0 ? { nothingToDo: true, resumeHint: [] } : {}),
        summary: () => ({ dryRun, nodes: restarted ?? toRestart.map((report) => report.node.name) }),
        downNodes: unhealthy.map((report) => report.node),
        onLockProgress: (state, detail) => print({ node: 'the ring', state, detail }),
        run: async (context) => {
          restarted = await rollingRestart({ ...context, selection, onProgress: print });
        },
        outcome: () => `restarted ${restarted?.join(', ') || 'nothing: another run already did'}`,
      };
    });
  } catch (error) {
    // The lock needs a global quorum. Naming the unhealthy nodes is more useful than the quorum error.
    throw unhealthy.length > 0 && error instanceof StoreUnavailable ? unhealthyError(unhealthy, error) : error;
  }
}

/** The lowest replication factor that keeps a quorum with one replica down. */
const MIN_REDUNDANT_REPLICAS = 3;

interface AnnouncementData {
  readonly reports: readonly NodeReport[];
  readonly toRestart: readonly NodeReport[];
  readonly selection: RollSelection;
}

function* announcement(plan: ClusterPlan, { reports, toRestart, selection }: AnnouncementData): Iterable<string> {
  const clusterName = plan.name;
  if (toRestart.length === 0) {
    yield `${clusterName}: no Cassandra node needs a restart; pass --all to restart them anyway`;
    return;
  }
  const minutes = toRestart.length * MINUTES_PER_RESTART;
  yield `${clusterName}: ${toRestart.length} of ${reports.length} Cassandra nodes will restart, one at a time. Expect about ${minutes} minutes on AWS.`;
  for (const report of toRestart) yield `${report.node.name}: ${restartReason(report, selection)}`;
  for (const { node, fault } of reports) if (fault !== undefined) yield `UNHEALTHY: ${node.name}: ${fault}`;
  const withoutRedundancy = plan.dataCentres.filter(
    ({ name, holds, replicationFactor: replicas }) =>
      holds === 'everything' &&
      replicas < MIN_REDUNDANT_REPLICAS &&
      toRestart.some(({ node }) => node.dataCentre === name),
  );
  if (withoutRedundancy.length === 0)
    yield 'The service stays available: only one of three replicas is down at a time.';
  for (const { name, replicationFactor } of withoutRedundancy) {
    yield `DOWNTIME in ${name} during each restart: a replication factor of ${replicationFactor} leaves no quorum`;
  }
  if (selection.startedBefore !== undefined && selection.node === undefined) {
    yield `When resuming, pass --started-before ${new Date(selection.startedBefore).toISOString()} instead of --all.`;
  }
}

export function formatRollProgress({ node, state, detail, seconds }: RollProgress): string {
  switch (state) {
    case 'begun':
      return `${node}: restarting: ${detail}`;
    case 'waiting':
      return `${node}: waiting: ${detail}`;
    case 'done':
      return `${node}: back after ${seconds} s`;
    case 'warning':
      return `${node}: WARNING: ${detail}`;
    case 'needs nothing':
      return `${node}: no restart needed`;
  }
}
