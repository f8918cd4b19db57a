/**
 * Groups the snapshots of Cassandra nodes into backup sets, each with at most one snapshot per node. AWS Backup takes a
 * night's snapshots separately, within one hour.
 */

import { type ClusterPlan, servingRegions } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { BACKUP_TIME_TAG, type Backup, type Backups } from '../../cluster/target.ts';

export interface BackupSet {
  /** Time of the first snapshot, such as `2026-12-24T09:12:07Z`. */
  readonly name: string;
  /** The same time, in ms. */
  readonly at: number;
  /** Time of the last snapshot. The set may contain writes up to then. */
  readonly until: string;
  /** Nodes that have older backups, and none in the set. */
  readonly failed: readonly string[];
  /** Snapshots by node name. */
  readonly backups: ReadonlyMap<string, Backup>;
}

const MAX_SET_SPAN_MS = 2 * 3_600_000;

/**
 * Returns the sets, oldest first. Each uses every node's nearest snapshot, so a manual snapshot does not split a
 * nightly set.
 */
export function backupSets(backups: Backups): readonly BackupSet[] {
  const allSnapshots = [...backups].flatMap(([node, nodeBackups]) => nodeBackups.map(({ at }) => ({ node, at })));
  const groups: { readonly at: number; readonly nodes: Set<string> }[] = [];
  for (const { node, at } of allSnapshots.sort((left, right) => left.at - right.at)) {
    const lastGroup = groups.at(-1);
    if (lastGroup === undefined || lastGroup.nodes.has(node) || at - lastGroup.at > MAX_SET_SPAN_MS)
      groups.push({ at, nodes: new Set([node]) });
    else lastGroup.nodes.add(node);
  }
  // Sets are named by their time, so keep one group per second. A copied snapshot can have the same time as its
  // original.
  const distinct = groups.filter(
    ({ at }, index) => index === 0 || formatBackupTime(at) !== formatBackupTime(groups[index - 1]?.at ?? 0),
  );
  return distinct.map(({ at }) => {
    const distanceMs = (backup: Backup) => Math.abs(backup.at - at);
    const nearest = [...backups].flatMap(([node, nodeBackups]) => {
      const [backup] = nodeBackups.toSorted((left, right) => distanceMs(left) - distanceMs(right));
      return backup !== undefined && distanceMs(backup) <= MAX_SET_SPAN_MS ? [[node, backup] as const] : [];
    });
    const backupsByNode = new Map(nearest);
    const failed = [...backups]
      .filter(([node, nodeBackups]) => !backupsByNode.has(node) && nodeBackups.some((backup) => backup.at < at))
      .map(([node]) => node);
    const until = formatBackupTime(Math.max(...nearest.map(([, backup]) => backup.at)));
    return { name: formatBackupTime(at), at, until, failed, backups: backupsByNode };
  });
}

/** Formats a time as ISO 8601 without milliseconds. */
export function formatBackupTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, '');
}

/** @param input a set's name or a unique prefix of it. @throws ClusterRefused listing the candidates. */
export function findBackupSet(sets: readonly BackupSet[], input: string): BackupSet {
  const prefix = input.trim().toUpperCase().replace(' ', 'T');
  const matches = sets.filter(({ name }) => prefix !== '' && name.startsWith(prefix));
  if (matches[0] !== undefined && matches.length === 1) return matches[0];
  const allowed = (matches.length > 1 ? matches : sets).map(({ name }) => name).join(', ');
  throw new ClusterRefused(`--backup: got "${input}", allowed: ${allowed || 'nothing, the cluster has no backups'}`);
}

/**
 * Checks that the backup set contains every write that was acknowledged by a quorum. Such a write reached a majority of
 * its region's racks, so any backed-up majority of those racks has a copy.
 * @param nodes.without nodes that were members at the time but have no snapshot.
 * @throws ClusterRefused unless a majority of each region's racks is fully backed up.
 */
export function requireBackupQuorum(
  plan: ClusterPlan,
  nodes: { readonly backedUp: readonly string[]; readonly without: readonly string[] },
): void {
  for (const region of servingRegions(plan)) {
    const regionNodes = plan.nodes.filter(({ dataCentre }) => dataCentre === region);
    const racks = [...Map.groupBy(regionNodes, ({ rack }) => rack).values()].map((rack) =>
      rack.map(({ name }) => name),
    );
    const incompleteRacks = racks.filter(
      (rack) =>
        rack.some((name) => nodes.without.includes(name)) || !rack.some((name) => nodes.backedUp.includes(name)),
    );
    if (2 * incompleteRacks.length < racks.length) continue;
    const missingNodes = incompleteRacks.flat().filter((name) => !nodes.backedUp.includes(name));
    throw new ClusterRefused(
      `this backup has no snapshot of ${missingNodes.join(', ')}, which leaves ${region} without a quorum: choose another backup, or tag copies from the other region with ${BACKUP_TIME_TAG} (docs/operations/ring-restore.md#copies-from-the-other-region)`,
    );
  }
}
