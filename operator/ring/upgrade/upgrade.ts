/** Brings a ring to the version of Cassandra that its newest images have. */

import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import { servingRegions } from '../../../app/operator/cluster/ring-plan.ts';
import { majorsOf, requireOneMajor } from '../../cluster/one-major.ts';
import type { Backups } from '../../cluster/target.ts';
import type { OperationContext } from '../operation.ts';
import { repairAll } from '../repair/steps.ts';
import { requireWell } from '../require-well.ts';
import { rewriteFiles } from '../rewrite-files.ts';
import { rollText } from '../roll/command.ts';
import { rollRing } from '../roll/roll.ts';
import { BACKUP_HOURS_MAX } from '../status/needs.ts';
import { STEPS } from '../step-names.ts';
import { takeStep } from '../steps.ts';
import { surveyRing } from '../survey.ts';

/**
 * Goes on after a stop: machines say whether they are the newest, and files which version wrote them.
 * @throws ClusterRefused without fresh backups, while a node is not well, and when the images have two major versions.
 */
export async function upgradeRing(context: OperationContext, backups: Backups): Promise<void> {
  const { plan, hosts, clock, lock } = context;
  const reports = await surveyRing(hosts, plan.nodes);
  const serving = reports.filter(({ node }) => servingRegions(plan).includes(node.dataCentre));
  const isMixed = (some: typeof reports) =>
    majorsOf(some.flatMap(({ overview }) => overview?.status?.releaseVersion ?? [])).length > 1;
  // Once a node that serves has the new version, the only way is on.
  if (!isMixed(serving) && reports.some(({ machine }) => machine?.isCurrent === false)) {
    requireBackups(backups, clock.now());
    await requireWell(plan.nodes, context, 'each node is away for a while');
    // Nothing is repaired while versions are mixed: from now on that may last for a week.
    if (!isMixed(reports)) await repairAll(context);
  }
  await takeStep(STEPS.rollingRestart, context, async (onWaiting) => {
    await rollRing({ ...context, wish: {}, onProgress: (progress) => onWaiting(rollText(progress)) });
  });
  await requireOneMajor(hosts, plan.nodes);
  await lock?.record('upgrade:sstables');
  for (const node of plan.nodes) await rewriteFiles(node, 'upgrade-files', context);
}

function requireBackups(backups: Backups, now: number): void {
  const isFresh = ({ at }: { readonly at: number }) => now - at <= BACKUP_HOURS_MAX * 3_600_000;
  const without = [...backups].filter(([, own]) => !own.some(isFresh)).map(([name]) => name);
  if (without.length === 0) return;
  throw new ClusterRefused(
    `the way back is a backup, and there is none of ${without.join(', ')} from the last ${BACKUP_HOURS_MAX} hours: docs/runbook.md, No backup was made for a day`,
  );
}
