/** `picl-idp ring upgrade`: says the steps and where the way back ends, asks, and takes them. */

import { type OperationOptions, runOperation, type Terminal } from '../operation.ts';
import { MINUTES_EACH } from '../roll/command.ts';
import { surveyRing } from '../survey.ts';
import { upgradeRing } from './upgrade.ts';

/** @throws ClusterRefused when nothing was done; what `upgradeRing` throws. */
export function upgradeAndPrint(
  environment: string | undefined,
  options: OperationOptions,
  terminal: Terminal,
): Promise<void> {
  return runOperation(environment, { ...options, ...terminal }, async (context) => {
    const { plan, hosts, target } = context;
    const [reports, backups] = await Promise.all([surveyRing(hosts, plan.nodes), target.readBackups()]);
    const nodes = reports.map(({ node, machine, overview }) => ({
      name: node.name,
      version: overview?.status?.releaseVersion ?? null,
      waits: machine?.isCurrent === false,
    }));
    const due = nodes.filter(({ waits }) => waits).length;
    const downNodes = reports.filter(({ fault }) => fault !== undefined).map(({ node }) => node);
    return {
      announcement: [
        `${plan.name}: ${due} of ${nodes.length} ring nodes get a newer machine: about ${due * MINUTES_EACH} minutes on AWS, and two more for each GiB of a node`,
        ...nodes.map(
          ({ name, version, waits }) =>
            `${name}: ${version ?? 'does not answer'}${waits ? ', a newer launch template waits' : ''}`,
        ),
        'The ring is repaired, the nodes restart one by one, and then each rewrites its files. Clients go on.',
        'While major versions are mixed nothing is repaired, replaced, added, removed or migrated: end it within a week.',
        'THE WAY BACK ENDS for a node when it starts on a new major version. While one alone has: its former image, and ring replace --new-volume.',
        'After that: the former images, and ring restore, which loses all that was written since the backup.',
        ...(backups.size === 0 ? ['THIS RING HAS NO BACKUPS.'] : []),
      ],
      summary: () => ({ dryRun: options.dryRun, nodes }),
      downNodes,
      run: (context) => upgradeRing(context, backups),
      outcome: () => 'all nodes and their files have one major version',
    };
  });
}
