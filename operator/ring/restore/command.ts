/** `picl-idp ring restore`: lists backups, or says what going back to one costs, asks, and does it. */

import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import { servingRegions } from '../../../app/operator/cluster/ring-plan.ts';
import { explain } from '../../../app/operator/explain.ts';
import type { Output } from '../../../app/operator/options.ts';
import { openTarget, type RingTarget } from '../../cluster/target.ts';
import { nodeNamed } from '../node-named.ts';
import {
  type ClusterContext,
  type Operation,
  type OperationOptions,
  runOperation,
  type Terminal,
} from '../operation.ts';
import { tableLines } from '../table-lines.ts';
import { type BackupSet, backupSets, requireEnough, setNamed, timeText } from './backup-sets.ts';
import { closeRing, openRestored } from './closed-ring.ts';
import { readSummary } from './journals.ts';
import { restoreNode } from './one-node.ts';
import { restoreRing } from './whole-ring.ts';

export interface RestoreOptions extends OperationOptions {
  readonly backup?: string;
  readonly node?: string;
  readonly all: boolean;
  readonly thoughUnrecorded: boolean;
}

/** @throws ClusterRefused when nothing was done; what `restoreNode` and `restoreRing` throw. */
export async function restoreAndPrint(
  environment: string | undefined,
  options: RestoreOptions,
  terminal: Terminal,
): Promise<void> {
  const { backup, node, all, ring, contact } = options;
  if (node === undefined && !all) {
    if (backup !== undefined)
      throw new ClusterRefused('what goes back: one node by --node, or the whole ring by --all');
    return listBackups(await openTarget({ environment, ring, contact }), options, terminal.output);
  }
  return runOperation(environment, { ...options, ...terminal }, async (context) => {
    const set = setNamed(backupSets(await context.target.readBackups()), backup ?? '');
    return node === undefined ? ofRing(set, options, context) : ofNode(set, { ...options, node }, context);
  });
}

async function listBackups({ plan, readBackups }: RingTarget, { json }: RestoreOptions, output: Output): Promise<void> {
  const backups = backupSets(await readBackups()).map((set) => ({
    name: set.name,
    until: set.until,
    nodes: [...set.backups.keys()],
  }));
  if (json) output.log(JSON.stringify({ ring: plan.name, backups }));
  else if (backups.length === 0) output.log(`${plan.name} has no backup`);
  else
    for (const line of tableLines(
      ['--backup', 'until', 'of'],
      backups.map(({ name, until, nodes }) => [name, until, nodes.join(', ')]),
    ))
      output.log(line);
}

function ofNode(
  set: BackupSet,
  { node: name, dryRun }: RestoreOptions & { readonly node: string },
  context: ClusterContext,
): Operation {
  const node = nodeNamed(context.plan, name);
  const backup = set.backups.get(name);
  if (backup === undefined)
    throw new ClusterRefused(`${set.name} has no backup of ${name}: picl-idp ring replace needs none`);
  return {
    announcement: [
      `${name} gets a volume of its backup of ${timeText(backup.at)}: ten minutes on AWS, and one more for each GiB`,
      'It gets all that was written since from the others, and answers nobody before. Nothing is lost.',
      'Clients go on. Until it is done, no other ring node of its region may be away: stop no machine.',
    ],
    summary: () => ({ dryRun, node: name, backup: set.name }),
    downNodes: [node],
    run: (context) => restoreNode(node, backup, context),
    outcome: () => `${name} has its rows again`,
  };
}

async function ofRing(
  set: BackupSet,
  { thoughUnrecorded, dryRun }: RestoreOptions,
  context: ClusterContext,
): Promise<Operation> {
  const { plan, target, clock } = context;
  requireEnough(plan, { backedUp: [...set.backups.keys()], without: set.failed });
  const journals = await Promise.all(
    servingRegions(plan).map(async (region) => {
      const place = target.journals.get(region);
      let lack = `does not reach back to ${set.name}`;
      const unreadable = (error: unknown) => {
        lack = `cannot be read (${explain(error)})`;
        return undefined;
      };
      const read =
        place === undefined
          ? undefined
          : await readSummary(place, { from: set.at, now: clock.now() }).catch(unreadable);
      if (read !== undefined)
        return `The journal of ${region}, last written at ${timeText(read.until)}, has since: deletions ${read.deletions}, new passwords ${read.passwords}.`;
      const fault = `the journal of ${region} ${lack}, so deleted accounts and replaced passwords may come back`;
      if (thoughUnrecorded) return `WARNING: ${fault}.`;
      throw new ClusterRefused(`${fault}: --though-unrecorded restores all the same`);
    }),
  );
  const empty = plan.nodes.filter(({ name }) => !set.backups.has(name)).map(({ name }) => name);
  return {
    announcement: [
      `${plan.name}: THE WHOLE RING GOES BACK TO ${set.name}, and all regions answer 503 meanwhile: 20 minutes on AWS, and one more for each GiB of a node`,
      `Its last snapshot is of ${set.until}: a mistake from before that is NOT undone.`,
      'Accounts that were made since are lost. Everybody is signed out.',
      'Accounts that were deleted since stay so. Whoever has set a password since must reset it by mail.',
      ...journals,
      ...(empty.length === 0 ? [] : [`Without a backup, and filled by the others: ${empty.join(', ')}.`]),
      'No ring can record this turn: see that nobody else works on it.',
    ],
    summary: () => ({ dryRun, backup: set.name }),
    skipLock: true,
    run: () =>
      restoreRing(set, {
        ...context,
        close: ({ wasClosed }) => closeRing(context, { at: set.at, thoughUnrecorded: thoughUnrecorded || wasClosed }),
        open: (members) => openRestored({ ...context, plan: members }, { at: set.at, thoughUnrecorded }),
      }),
    outcome: () =>
      `restored to ${set.name}: repeat what operators have changed since, storage nodes and fences, and run picl-idp doctor`,
  };
}
