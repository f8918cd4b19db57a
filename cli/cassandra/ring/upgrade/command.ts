/**
 * `picl-idp ring upgrade`: explains the steps and rollback limits of a major Cassandra upgrade, and runs the upgrade
 * after confirmation.
 */

import { type OperationOptions, runOperation, type Terminal } from '../operation.ts';
import { MINUTES_PER_RESTART } from '../roll/command.ts';
import { surveyNodes } from '../survey.ts';
import { upgradeCluster } from './upgrade.ts';

/** @throws the errors of `runOperation` and `upgradeCluster`. */
export function upgradeAndPrint(
  environment: string | undefined,
  options: OperationOptions,
  terminal: Terminal,
): Promise<void> {
  return runOperation(environment, { ...options, ...terminal }, async (context) => {
    const { plan, hosts, target } = context;
    const [reports, backups] = await Promise.all([surveyNodes(hosts, plan.nodes), target.readBackups()]);
    const nodes = reports.map(({ node, machine, overview }) => ({
      name: node.name,
      version: overview?.status?.releaseVersion ?? null,
      // Whether the node still needs an instance from the new launch template.
      waits: machine?.isCurrent === false,
    }));
    const outdatedCount = nodes.filter(({ waits }) => waits).length;
    const downNodes = reports.filter(({ fault }) => fault !== undefined).map(({ node }) => node);
    return {
      announcement: [
        `${plan.name}: ${outdatedCount} of ${nodes.length} Cassandra nodes will get a new instance. Expect about ${outdatedCount * MINUTES_PER_RESTART} minutes on AWS, plus two per GiB on a node.`,
        ...nodes.map(
          ({ name, version, waits }) =>
            `${name}: ${version ?? 'not responding'}${waits ? ', the launch template changed' : ''}`,
        ),
        'Steps: repair, rolling restart, SSTable upgrade. The service stays available.',
        'Repair, replace, add, remove and migrate are unavailable while major versions are mixed. Finish within a week.',
        'A NODE CANNOT BE DOWNGRADED once it starts on a new major version. To roll back a single node, deploy its previous image and run ring replace --new-volume.',
        'To roll back more nodes, deploy the previous images and run ring restore, which loses all writes since the backup.',
        ...(backups.size === 0 ? ['THIS CLUSTER HAS NO BACKUPS.'] : []),
      ],
      summary: () => ({ dryRun: options.dryRun, nodes }),
      downNodes,
      run: (context) => upgradeCluster(context, backups),
      outcome: () => 'all nodes and SSTables are on the same major version',
    };
  });
}
