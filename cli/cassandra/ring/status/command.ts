/** `picl-idp ring status`: reports on every Cassandra node, including nodes that are down. */

import { systemClock } from '../../../../app/platform/concurrency/waiting.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../../../app/platform/terminal/output.ts';
import { explain } from '../../../../app/platform/text/explain.ts';
import { openTarget } from '../../cluster/open-target.ts';
import type { Backup, Backups, ClusterTarget } from '../../cluster/target.ts';
import { findStaleJournals } from '../restore/journals.ts';
import { surveyNodes } from '../survey.ts';
import { findNodeProblems, type NodeProblem, type ReportedNode } from './needs.ts';
import { statusPage } from './page.ts';

export interface StatusOptions {
  readonly json: boolean;
  readonly ring?: string;
}

/** @returns the exit code, which is nonzero if a node needs attention. @throws ClusterRefused, WrongAccount */
export async function printStatus(
  environment: string | undefined,
  { json, ring }: StatusOptions,
  output: Output,
): Promise<number> {
  const target = await openTarget({ environment, ring, contact: undefined });
  const hosts = target.openHosts();
  try {
    const [nodeReports, backups] = await Promise.all([
      surveyNodes(hosts, target.plan.nodes),
      tryReadBackups(target, output),
    ]);
    const now = systemClock.now();
    const reports = nodeReports.map((report) => ({
      ...report,
      backupAt: latestBackupTime(backups.get(report.node.name)),
    }));
    const problems = [
      ...findNodeProblems(reports, { cliArguments: target.cliArguments, now }),
      ...(backups.size > 0 ? await findStaleJournals(target, now) : []),
    ];
    if (json) output.log(JSON.stringify(toJsonReport(target.plan.name, reports, problems)));
    else for (const line of statusPage(target.plan, { reports, problems, now })) output.log(line);
    return problems.length === 0 ? EXIT_OK : EXIT_FAILURE;
  } finally {
    await hosts.close();
  }
}

/** A failure to list backups must not prevent the rest of the report. */
async function tryReadBackups({ readBackups }: ClusterTarget, output: Output): Promise<Backups> {
  try {
    return await readBackups();
  } catch (error) {
    output.error(`cannot list backups: ${explain(error)}`);
    return new Map();
  }
}

function latestBackupTime(backups: readonly Backup[] | undefined): ReportedNode['backupAt'] {
  return backups && (backups.length === 0 ? null : Math.max(...backups.map(({ at }) => at)));
}

/**
 * In the `--json` format, `ring` is the cluster name, `well` means healthy, `machine` is the instance, and `needs`
 * lists the problems.
 */
function toJsonReport(ring: string, reports: readonly ReportedNode[], problems: readonly NodeProblem[]) {
  const nodes = reports.map(({ node, machine, overview, fault, backupAt }) => ({
    name: node.name,
    region: node.dataCentre,
    rack: node.rack,
    address: node.address,
    well: fault === undefined,
    fault: fault ?? null,
    machine: machine ?? null,
    backupAt: typeof backupAt === 'number' ? new Date(backupAt).toISOString() : null,
    overview: overview ?? null,
  }));
  return { ring, nodes, needs: problems };
}
