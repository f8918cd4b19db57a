/** Upgrades the cluster to the Cassandra version of its deployed images. */

import { servingRegions } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { distinctMajorVersions, requireSameMajorVersion } from '../../cluster/major-version.ts';
import type { Backups } from '../../cluster/target.ts';
import type { OperationContext } from '../operation.ts';
import { repairAll } from '../repair/steps.ts';
import { requireHealthy } from '../require-healthy.ts';
import { rewriteSstables } from '../rewrite-sstables.ts';
import { formatRollProgress } from '../roll/command.ts';
import { rollingRestart } from '../roll/roll.ts';
import { BACKUP_HOURS_MAX } from '../status/needs.ts';
import { STEPS } from '../step-names.ts';
import { runStep } from '../steps.ts';
import { surveyNodes } from '../survey.ts';

/**
 * Resumable: progress is derived from the instances' launch templates and the SSTable versions.
 * @throws ClusterRefused if backups are stale, a node is unhealthy, or the images have different major versions.
 */
export async function upgradeCluster(context: OperationContext, backups: Backups): Promise<void> {
  const { plan, hosts, clock, lock } = context;
  const reports = await surveyNodes(hosts, plan.nodes);
  const serving = reports.filter(({ node }) => servingRegions(plan).includes(node.dataCentre));
  const hasMixedVersions = (nodeReports: typeof reports) =>
    distinctMajorVersions(nodeReports.flatMap(({ overview }) => overview?.status?.releaseVersion ?? [])).length > 1;
  // Once a serving node runs the new version, the upgrade has to continue, so skip the preconditions.
  if (!hasMixedVersions(serving) && reports.some(({ machine }) => machine?.isCurrent === false)) {
    requireBackups(backups, clock.now());
    await requireHealthy(plan.nodes, context, 'the upgrade restarts all nodes');
    // Repairs cannot run while versions are mixed. Repairing now leaves a week to finish the upgrade before the next
    // repair is overdue.
    if (!hasMixedVersions(reports)) await repairAll(context);
  }
  await runStep(STEPS.rollingRestart, context, async (onWaiting) => {
    await rollingRestart({
      ...context,
      selection: {},
      onProgress: (progress) => onWaiting(formatRollProgress(progress)),
    });
  });
  await requireSameMajorVersion(hosts, plan.nodes);
  await lock?.record('upgrade:sstables');
  for (const node of plan.nodes) await rewriteSstables(node, 'upgrade-files', context);
}

function requireBackups(backups: Backups, now: number): void {
  const isFresh = ({ at }: { readonly at: number }) => now - at <= BACKUP_HOURS_MAX * 3_600_000;
  const nodesWithoutBackup = [...backups].filter(([, nodeBackups]) => !nodeBackups.some(isFresh)).map(([name]) => name);
  if (nodesWithoutBackup.length === 0) return;
  throw new ClusterRefused(
    `a rollback needs backups, and there is none of ${nodesWithoutBackup.join(', ')} from the last ${BACKUP_HOURS_MAX} hours: docs/runbook.md, Daily backup is missing`,
  );
}
