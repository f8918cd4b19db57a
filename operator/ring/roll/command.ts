/** `picl-idp ring roll`: says what it will do, asks, and restarts the nodes. */

import type { RingHosts } from '../../../app/operator/cluster/ring-hosts.ts';
import type { RingPlan } from '../../../app/operator/cluster/ring-plan.ts';
import type { Output } from '../../../app/operator/options.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { openTarget, type RingTarget } from '../../cluster/target.ts';
import { systemClock } from '../../this-process.ts';
import { confirmRing } from '../confirm-ring.ts';
import { inTurn } from '../in-turn.ts';
import { type NodeReport, surveyRing } from '../survey.ts';
import type { CommandParts, WorkOptions } from '../work-on-ring.ts';
import { nodesAskedFor, type RollWish, whyRestart } from './renewals.ts';
import { notWell, type RollProgress, rollRing } from './roll.ts';

export interface RollOptions extends WorkOptions {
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
  { output, ask }: CommandParts,
): Promise<void> {
  const { json, ring, contact, node, all, yes, dryRun } = options;
  const target = await openTarget({ environment, ring, contact });
  const wish: RollWish = {
    node,
    startedBefore: options.startedBefore ?? (all || node !== undefined ? systemClock.now() : undefined),
  };
  const asked = nodesAskedFor(target.plan, wish).map(({ name }) => name);
  const hosts = target.openHosts();
  try {
    const reports = await surveyRing(hosts, target.plan.nodes);
    const due = reports.filter((report) => asked.includes(report.node.name) && whyRestart(report, wish) !== undefined);
    const { name } = target.plan;
    if (!json) for (const line of announcement(target.plan, { reports, due, wish })) output.log(line);
    if (due.length === 0 || dryRun) {
      if (json) output.log(JSON.stringify({ ring: name, dryRun, nodes: due.map((report) => report.node.name) }));
      return;
    }
    if (!yes) await confirmRing(name, ask);
    const away = reports.filter(({ fault }) => fault !== undefined);
    const restarted = await rollInTurn(target, { hosts, wish, away, print: printer({ json, output }) });
    if (json) output.log(JSON.stringify({ ring: name, dryRun, nodes: restarted }));
    else output.log(`${name}: restarted ${restarted.join(', ') || 'nothing: somebody else did'}`);
  } finally {
    await hosts.close();
  }
}

interface RollInTurnParts {
  readonly away: readonly NodeReport[];
  readonly hosts: RingHosts;
  readonly wish: RollWish;
  readonly print: (progress: RollProgress) => void;
}

function rollInTurn(target: RingTarget, { hosts, wish, away, print }: RollInTurnParts): Promise<readonly string[]> {
  const { plan } = target;
  const node = 'the ring';
  const told = {
    away: away.map((report) => report.node),
    onWaiting: (detail: string) => print({ node, state: 'waiting', detail }),
    onWarning: (detail: string) => print({ node, state: 'warning', detail }),
  };
  return inTurn(target, told, (turn) =>
    rollRing({ plan, hosts, wish, turn, clock: systemClock, onProgress: print }),
  ).catch((error: unknown) => {
    // Without a quorum of all regions nobody records a turn. Who is away says more than that.
    if (away.length === 0 || !(error instanceof StoreUnavailable)) throw error;
    throw notWell(away, error);
  });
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
  for (const report of due) yield `  ${report.node.name}: ${whyRestart(report, wish)}`;
  for (const { node, fault } of reports) if (fault !== undefined) yield `  NOT WELL: ${node.name}: ${fault}`;
  const alone = plan.dataCentres.filter(
    ({ name, holds, replicationFactor: replicas }) =>
      holds === 'everything' && replicas < REPLICAS_TO_SPARE && due.some(({ node }) => node.dataCentre === name),
  );
  if (alone.length === 0) yield '  Clients go on: one replica of three is away at a time.';
  for (const { name, replicationFactor } of alone) {
    yield `  CLIENTS WAIT in ${name} while a node is away: with ${replicationFactor} replicas of a row none can be spared`;
  }
  yield '  Stop it whenever you like, and run it again to go on.';
  if (wish.startedBefore !== undefined && wish.node === undefined) {
    yield `  To go on after a stop: --started-before ${new Date(wish.startedBefore).toISOString()} in place of --all`;
  }
}

function printer({ json, output }: { json: boolean; output: Output }): (progress: RollProgress) => void {
  return (progress) => output.log(json ? JSON.stringify(progress) : rollText(progress));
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
