/**
 * `picl-idp ring restore`: lists backups, or restores a Cassandra node or the cluster after confirmation. A cluster
 * restore replays each region's journal, which records the deletions and password changes that it must not undo.
 */

import { servingRegions } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import type { Output } from '../../../../app/platform/terminal/output.ts';
import { tableLines } from '../../../../app/platform/terminal/table-lines.ts';
import { explain } from '../../../../app/platform/text/explain.ts';
import { ClosedForMove } from '../../../../app/storage/cassandra/schema-version.ts';
import { cassandraMarker, describeMarker, READ_CASSANDRA_MARKER } from '../../../../app/storage/move-marker.ts';
import { openTarget } from '../../cluster/open-target.ts';
import type { ClusterTarget } from '../../cluster/target.ts';
import { findNode } from '../find-node.ts';
import {
  type ClusterContext,
  type Operation,
  type OperationOptions,
  runOperation,
  type Terminal,
} from '../operation.ts';
import { lazySession } from '../session.ts';
import { restoreCluster } from './all-nodes.ts';
import { type BackupSet, backupSets, findBackupSet, formatBackupTime, requireBackupQuorum } from './backup-sets.ts';
import { readClusterCreation, summarizeJournal } from './journals.ts';
import { restoreNode } from './one-node.ts';
import { closeCluster, openRestored } from './service-access.ts';

export interface RestoreOptions extends OperationOptions {
  readonly backup?: string;
  readonly node?: string;
  readonly all: boolean;
  /** Restores even if a journal is incomplete. */
  readonly thoughUnrecorded: boolean;
}

/** @throws the errors of `runOperation`, `restoreNode` and `restoreCluster`. */
export async function restoreAndPrint(
  environment: string | undefined,
  options: RestoreOptions,
  terminal: Terminal,
): Promise<void> {
  const { backup, node, all, ring, contact } = options;
  if (node === undefined && !all) {
    if (backup !== undefined)
      throw new ClusterRefused('specify what to restore: one node with --node, or the cluster with --all');
    return listBackups(await openTarget({ environment, ring, contact }), options, terminal.output);
  }
  return runOperation(environment, { ...options, ...terminal }, async (context) => {
    const backupSet = findBackupSet(backupSets(await context.target.readBackups()), backup ?? '');
    return node === undefined
      ? planClusterRestore(backupSet, options, context)
      : planNodeRestore(backupSet, { ...options, node }, context);
  });
}

async function listBackups(
  { plan, readBackups }: ClusterTarget,
  { json }: RestoreOptions,
  output: Output,
): Promise<void> {
  const backups = backupSets(await readBackups()).map((backupSet) => ({
    name: backupSet.name,
    until: backupSet.until,
    nodes: [...backupSet.backups.keys()],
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

function planNodeRestore(
  backupSet: BackupSet,
  { node: name, dryRun }: RestoreOptions & { readonly node: string },
  context: ClusterContext,
): Operation {
  const node = findNode(context.plan, name);
  const backup = backupSet.backups.get(name);
  if (backup === undefined)
    throw new ClusterRefused(
      `${backupSet.name} has no backup of ${name}: use npx picl-idp ring replace, which needs none`,
    );
  return {
    announcement: [
      `${name} will be restored from its backup of ${formatBackupTime(backup.at)}. Expect ten minutes on AWS, plus one per GiB.`,
      'The node is repaired from its peers before it serves reads. No data is lost.',
      'The service stays available. Do not stop another Cassandra node in this region until the command finishes.',
    ],
    summary: () => ({ dryRun, node: name, backup: backupSet.name }),
    downNodes: [node],
    run: (context) => restoreNode(node, backup, context),
    outcome: () => `restored ${name}`,
  };
}

async function planClusterRestore(
  backupSet: BackupSet,
  { thoughUnrecorded, dryRun }: RestoreOptions,
  context: ClusterContext,
): Promise<Operation> {
  const { plan, target, clock } = context;
  requireBackupQuorum(plan, { backedUp: [...backupSet.backups.keys()], without: backupSet.failed });
  const session = lazySession(target);
  // A cluster that needs a restore may be unreachable. Closing it then fails, and asks for --though-unrecorded.
  const [markerRows, feedSince] = await Promise.all([
    session.read(READ_CASSANDRA_MARKER).catch(() => []),
    readClusterCreation(session).catch(() => 0),
  ]);
  await session.close();
  const journalLines = await Promise.all(
    servingRegions(plan).map(async (region) => {
      const location = target.journals.get(region);
      let failureReason = `does not reach back to ${backupSet.name}`;
      const onReadError = (error: unknown) => {
        failureReason = `cannot be read (${explain(error)})`;
        return undefined;
      };
      const summary =
        location === undefined
          ? undefined
          : await summarizeJournal(location, { from: backupSet.at, now: clock.now(), feedSince }).catch(onReadError);
      if (summary !== undefined)
        return `Journal of ${region}, last written at ${formatBackupTime(summary.until)}. Since the backup: deletions ${summary.deletions}, new passwords ${summary.passwords}.`;
      const problem = `the journal of ${region} ${failureReason}, so newer second factors, recovery keys and locks may be lost, and used codes, deleted accounts and replaced passwords may come back`;
      if (thoughUnrecorded) return `WARNING: ${problem}.`;
      throw new ClusterRefused(`${problem}: pass --though-unrecorded to restore anyway`);
    }),
  );
  const marker = cassandraMarker(markerRows);
  if (marker !== undefined) throw new ClosedForMove(describeMarker(marker));
  const nodesWithoutBackup = plan.nodes.filter(({ name }) => !backupSet.backups.has(name)).map(({ name }) => name);
  return {
    announcement: [
      `${plan.name}: THE ENTIRE CLUSTER WILL BE RESTORED TO ${backupSet.name}, and all regions return 503 meanwhile. Expect 20 minutes on AWS, plus one per GiB on a node.`,
      `The last snapshot was taken at ${backupSet.until}. Earlier changes are NOT undone.`,
      'Accounts created since the backup are lost. All users are signed out.',
      'Deleted accounts stay deleted. Users who set a password since the backup must reset it by email.',
      ...journalLines,
      ...(nodesWithoutBackup.length === 0
        ? []
        : [`These nodes have no backup and will stream from their peers: ${nodesWithoutBackup.join(', ')}.`]),
      'This command cannot take the operator lock. Make sure that no other operator command is running.',
    ],
    summary: () => ({ dryRun, backup: backupSet.name }),
    skipLock: true,
    run: () =>
      restoreCluster(backupSet, {
        ...context,
        close: ({ wasClosed }) =>
          closeCluster(context, { at: backupSet.at, thoughUnrecorded: thoughUnrecorded || wasClosed }),
        open: (members) => openRestored({ ...context, plan: members }, { at: backupSet.at, thoughUnrecorded }),
      }),
    outcome: () =>
      `restored to ${backupSet.name}: reapply later changes to fences and storage nodes, except nodes reset, then run npx picl-idp doctor`,
  };
}
