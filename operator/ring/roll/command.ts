/** `picl-idp ring roll`: says what it will do, asks, and restarts the nodes. */

import type { RingPlan } from '../../../app/operator/cluster/ring-plan.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { type OperationOptions, runOperation, type Terminal } from '../operation.ts';
import { type NodeReport, surveyRing } from '../survey.ts';
import { nodesAskedFor, type RollWish, whyRestart } from './renewals.ts';
import { notWell, type RollProgress, rollRing } from './roll.ts';

export interface RollOptions extends OperationOptions {
  readonly node?: string;
  readonly all: boolean;
  /** In ms. */
  readonly startedBefore?: number;
}

/** From the end of a machine until the next one has taken its volume and Cassandra serves. */
export const MINUTES_EACH = 5;

/** @throws ClusterRefused when nothing was done; what `rollRing` throws. */
export async function rollAndPrint(
  environment: string | undefined,
  options: RollOptions,
  terminal: Terminal,
): Promise<void> {
  const { json, node, all, dryRun } = options;
  const print = (progress: RollProgress) => terminal.output.log(json ? JSON.stringify(progress) : rollText(progress));
  let unhealthy: readonly NodeReport[] = [];
  try {
    await runOperation(environment, { ...options, ...terminal }, async ({ plan, hosts, clock }) => {
      const wish: RollWish = {
        node,
        startedBefore: options.startedBefore ?? (all || node !== undefined ? clock.now() : undefined),
      };
      const selected = nodesAskedFor(plan, wish).map(({ name }) => name);
      const reports = await surveyRing(hosts, plan.nodes);
      const due = reports.filter(
        (report) => selected.includes(report.node.name) && whyRestart(report, wish) !== undefined,
      );
      unhealthy = reports.filter(({ fault }) => fault !== undefined);
      let restarted: readonly string[] | undefined;
      return {
        announcement: [...announcement(plan, { reports, due, wish })],
        ...(due.length === 0 ? { nothingToDo: true, resumeHint: [] } : {}),
        summary: () => ({ dryRun, nodes: restarted ?? due.map((report) => report.node.name) }),
        downNodes: unhealthy.map((report) => report.node),
        onLockProgress: (state, detail) => print({ node: 'the ring', state, detail }),
        run: async (context) => {
          restarted = await rollRing({ ...context, wish, onProgress: print });
        },
        outcome: () => `restarted ${restarted?.join(', ') || 'nothing: another run already did'}`,
      };
    });
  } catch (error) {
    // The lock needs a global quorum. Naming the unhealthy nodes is more useful than the quorum error.
    throw unhealthy.length > 0 && error instanceof StoreUnavailable ? notWell(unhealthy, error) : error;
  }
}

/** A quorum of three can spare one. */
const REPLICAS_TO_SPARE = 3;

interface Announced {
  readonly reports: readonly NodeReport[];
  readonly due: readonly NodeReport[];
  readonly wish: RollWish;
}

function* announcement(plan: RingPlan, { reports, due, wish }: Announced): Iterable<string> {
  const ring = plan.name;
  if (due.length === 0) {
    yield `${ring}: no ring node waits for a restart; --all restarts each one all the same`;
    return;
  }
  const minutes = due.length * MINUTES_EACH;
  yield `${ring}: ${due.length} of ${reports.length} ring nodes are restarted, one after the other: about ${minutes} minutes on AWS`;
  for (const report of due) yield `${report.node.name}: ${whyRestart(report, wish)}`;
  for (const { node, fault } of reports) if (fault !== undefined) yield `NOT WELL: ${node.name}: ${fault}`;
  const alone = plan.dataCentres.filter(
    ({ name, holds, replicationFactor: replicas }) =>
      holds === 'everything' && replicas < REPLICAS_TO_SPARE && due.some(({ node }) => node.dataCentre === name),
  );
  if (alone.length === 0) yield 'Clients go on: one replica of three is away at a time.';
  for (const { name, replicationFactor } of alone) {
    yield `CLIENTS WAIT in ${name} while a node is away: with ${replicationFactor} replicas of a row none can be spared`;
  }
  if (wish.startedBefore !== undefined && wish.node === undefined) {
    yield `To go on after a stop: --started-before ${new Date(wish.startedBefore).toISOString()} in place of --all`;
  }
}

export function rollText({ node, state, detail, seconds }: RollProgress): string {
  switch (state) {
    case 'begun':
      return `${node}: restarts: ${detail}`;
    case 'waiting':
      return `${node}: waits: ${detail}`;
    case 'done':
      return `${node}: back after ${seconds} s`;
    case 'warning':
      return `${node}: WARNING: ${detail}`;
    case 'needs nothing':
      return `${node}: needs nothing`;
  }
}
