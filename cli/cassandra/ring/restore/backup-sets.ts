/**
 * Groups the snapshots of Cassandra nodes into backup sets, each with at most one snapshot per node. AWS Backup takes a
 * night's snapshots separately, within one hour.
 */

import { type ClusterPlan, servingRegions } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../../app/cassandra/admin/gate.ts';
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
  const all = [...backups].flatMap(([node, own]) => own.map(({ at }) => ({ node, at })));
  const begun: { readonly at: number; readonly nodes: Set<string> }[] = [];
  for (const { node, at } of all.sort((one, other) => one.at - other.at)) {
    const last = begun.at(-1);
    if (last === undefined || last.nodes.has(node) || at - last.at > MAX_SET_SPAN_MS)
      begun.push({ at, nodes: new Set([node]) });
    else last.nodes.add(node);
  }
  // A copy can have the same time as its original, and two sets must not have the same name.
  const distinct = begun.filter(({ at }, index) => index === 0 || timeText(at) !== timeText(begun[index - 1]?.at ?? 0));
  return distinct.map(({ at }) => {
    const apart = (backup: Backup) => Math.abs(backup.at - at);
    const nearest = [...backups].flatMap(([node, own]) => {
      const [backup] = own.toSorted((one, other) => apart(one) - apart(other));
      return backup !== undefined && apart(backup) <= MAX_SET_SPAN_MS ? [[node, backup] as const] : [];
    });
    const chosen = new Map(nearest);
    const failed = [...backups]
      .filter(([node, own]) => !chosen.has(node) && own.some((one) => one.at < at))
      .map(([node]) => node);
    const until = timeText(Math.max(...nearest.map(([, backup]) => backup.at)));
    return { name: timeText(at), at, until, failed, backups: chosen };
  });
}

/** Formats a time as ISO 8601 without milliseconds. */
export function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, '');
}

/** @param typed a set's name or a unique prefix of it. @throws ClusterRefused listing the candidates. */
export function findBackupSet(sets: readonly BackupSet[], typed: string): BackupSet {
  const begin = typed.trim().toUpperCase().replace(' ', 'T');
  const found = sets.filter(({ name }) => begin !== '' && name.startsWith(begin));
  if (found[0] !== undefined && found.length === 1) return found[0];
  const allowed = (found.length > 1 ? found : sets).map(({ name }) => name).join(', ');
  throw new ClusterRefused(`--backup: got "${typed}", allowed: ${allowed || 'nothing, the cluster has no backups'}`);
}

/**
 * Checks that the set contains every quorum write. Such a write reached a majority of its region's racks.
 * @param nodes.without nodes that were members at the time but have no snapshot.
 * @throws ClusterRefused unless a majority of each region's racks is fully backed up.
 */
export function requireBackupQuorum(
  plan: ClusterPlan,
  nodes: { readonly backedUp: readonly string[]; readonly without: readonly string[] },
): void {
  for (const region of servingRegions(plan)) {
    const own = plan.nodes.filter(({ dataCentre }) => dataCentre === region);
    const racks = [...Map.groupBy(own, ({ rack }) => rack).values()].map((rack) => rack.map(({ name }) => name));
    const broken = racks.filter(
      (rack) =>
        rack.some((name) => nodes.without.includes(name)) || !rack.some((name) => nodes.backedUp.includes(name)),
    );
    if (2 * broken.length < racks.length) continue;
    const without = broken.flat().filter((name) => !nodes.backedUp.includes(name));
    throw new ClusterRefused(
      `this backup has no snapshot of ${without.join(', ')}, which leaves ${region} without a quorum: choose another backup, or tag copies from the other region with ${BACKUP_TIME_TAG} (docs/ring-restore.md#copies-from-the-other-region)`,
    );
  }
}
