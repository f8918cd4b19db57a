/** Finds the backups of an environment's accounts: those of its cluster, those of deleted clusters, and snapshots. */

import type { DBCluster, DBClusterAutomatedBackup, DBClusterSnapshot } from '@aws-sdk/client-rds';
import { isAwsError, timeoutOptions } from '../../../app/platform/aws/aws.ts';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { explain } from '../../../app/platform/text/explain.ts';
import { auroraClusterName, syncClusterName } from '../../../lib/model/names.ts';
import { hasStore, primaryRegion, servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { requireAccount } from '../../aws/account.ts';
import { callRds, readCluster } from '../../aws/rds.ts';
import type { AuroraWriter } from '../aurora/access.ts';

export type Backup = {
  readonly region: string;
  /** In ms since 1970. For a snapshot it is only an upper bound, because a copy has the time of the copying. */
  readonly time: number;
  /** Whether the database that was backed up has been lost and created again. */
  readonly isOfEarlierCluster: boolean;
} & (
  | { readonly kind: 'live' }
  | { readonly kind: 'retained'; readonly resourceId: string }
  | { readonly kind: 'snapshot'; readonly arn: string; readonly engineVersion: string | undefined }
);

/** The times that RDS can restore, from `earliest` to before `latest`. */
interface RestoreWindow {
  readonly earliest: Date;
  readonly latest: Date;
}

interface ListedBackup {
  readonly kind: Backup['kind'];
  readonly region: string;
  readonly earliest: Date;
  readonly latest: Date;
  /** The options of `cluster restore` that restore its newest state. */
  readonly options: string;
}

const KIND_TEXTS = { live: 'the cluster', retained: 'a deleted cluster', snapshot: 'a snapshot' } as const;
const regionsOf = (environment: Environment) => servingRegions(environment).map(({ name }) => name);
const covers = ({ earliest, latest }: RestoreWindow, to: number) => to >= earliest.getTime() && to < latest.getTime();
const windowsOf = ({ EarliestRestorableTime: earliest, LatestRestorableTime: latest }: DBCluster) =>
  earliest && latest ? [{ earliest, latest }] : [];
const windowText = ({ earliest, latest }: RestoreWindow) =>
  `from ${earliest.toISOString()} to before ${latest.toISOString()}`;

/** Needs no cluster. */
export async function printBackups(
  environment: Environment,
  { json }: { json: boolean },
  output: Output,
): Promise<void> {
  const { name, account } = environment;
  if (!hasStore(environment, 'mysql')) throw new Error(`${name} declares no MySQL database in regions/`);
  await requireAccount({ account, region: primaryRegion(environment).name });
  const backups = await listBackups(environment);
  if (json) output.log(JSON.stringify({ environment: name, backups }));
  else output.log(backups.map(describeListedBackup).join('\n') || `${name} has no backups in account ${account}`);
}

/** @returns the newest first. */
async function listBackups(environment: Environment): Promise<readonly ListedBackup[]> {
  const listed: ListedBackup[] = [];
  const addWindow = (kind: Backup['kind'], region: string, { earliest, latest }: RestoreWindow) => {
    const lastSecond = new Date(Math.ceil(latest.getTime() / 1000 - 1) * 1000);
    listed.push({ kind, region, earliest, latest, options: `--to ${lastSecond.toISOString().replace('.000', '')}` });
  };
  for (const region of regionsOf(environment)) {
    const cluster = await readCluster(region, auroraClusterName(environment, region));
    const { EarliestRestorableTime: earliest, LatestRestorableTime: latest } = cluster ?? {};
    if (earliest !== undefined && latest !== undefined) addWindow('live', region, { earliest, latest });
    for (const retained of await readRetainedBackups(environment, region)) addWindow('retained', region, retained);
    for (const { SnapshotCreateTime: time, DBClusterSnapshotArn: arn } of await readSnapshots(environment, region))
      if (time) listed.push({ kind: 'snapshot', region, earliest: time, latest: time, options: `--snapshot ${arn}` });
  }
  return listed.sort((left, right) => Number(right.latest) - Number(left.latest));
}

function describeListedBackup(backup: ListedBackup): string {
  const times = backup.kind === 'snapshot' ? `taken or copied at ${backup.latest.toISOString()}` : windowText(backup);
  return `${KIND_TEXTS[backup.kind]} in ${backup.region}, ${times}: ${backup.options}`;
}

interface Search {
  readonly environment: Environment;
  readonly writer: AuroraWriter;
}

/**
 * A time before the creation of the writer's cluster belongs to the other region's cluster, or else to a deleted one.
 * Deleted ones come last, because they may have been abandoned by `region promote --detach` before that time.
 * @param isRestoredIn whether an interrupted run has already restored that time. Its backup may have expired since.
 * @throws Error if no backup has that time.
 */
export async function findPointInTime(
  { environment, writer }: Search,
  to: number,
  isRestoredIn: (region: string) => Promise<boolean>,
): Promise<Backup> {
  const predates = (cluster: DBCluster) => to < Number(cluster.ClusterCreateTime ?? 0);
  const clusters = predates(writer.cluster) ? await readClusters({ environment, writer }) : [writer];
  const windows: RestoreWindow[] = [];
  for (const { region, cluster } of clusters) {
    const own = windowsOf(cluster);
    if (!predates(cluster) && ((await isRestoredIn(region)) || own.some((window) => covers(window, to))))
      return { time: to, isOfEarlierCluster: false, kind: 'live', region };
    windows.push(...own);
  }
  const found = { time: to, isOfEarlierCluster: clusters.every(({ cluster }) => predates(cluster)) };
  for (const region of predates(writer.cluster) ? new Set([writer.region, ...regionsOf(environment)]) : []) {
    const retained = await readRetainedBackups(environment, region);
    const resourceId = retained.find((window) => covers(window, to))?.resourceId ?? '';
    if ((await isRestoredIn(region)) || resourceId !== '') return { ...found, kind: 'retained', region, resourceId };
    windows.push(...retained);
  }
  if (windows.length === 0) throw new Error(`the cluster in ${writer.region} has no backup yet`);
  throw new Error(`--to: got ${new Date(to).toISOString()}, allowed: ${windows.map(windowText).join(', or ')}`);
}

/** @param id a snapshot's identifier or ARN. An AWS Backup recovery point is a snapshot too. */
export async function findSnapshot({ environment, writer }: Search, id: string): Promise<Backup> {
  const regions = regionsOf(environment);
  const refuse = (allowed: string) => new Error(`--snapshot: got ${id}, allowed: ${allowed}`);
  for (const region of regions.filter((name) => !id.startsWith('arn:') || id.split(':')[3] === name)) {
    const response = await callRds(region, `describe the snapshot ${id}`, (rds) =>
      rds
        .describeDBClusterSnapshots({ DBClusterSnapshotIdentifier: id }, timeoutOptions())
        .catch((error) => (isAwsError(error, 'DBClusterSnapshotNotFoundFault') ? undefined : Promise.reject(error))),
    );
    const [snapshot] = response?.DBClusterSnapshots ?? [];
    if (snapshot === undefined) continue;
    const { Status: status, DBClusterSnapshotArn: arn = id, EngineVersion: engineVersion } = snapshot;
    if (status !== 'available') throw refuse(`an available snapshot, but this one is ${status}`);
    if (regions.some((name) => snapshot.DBClusterIdentifier === syncClusterName(environment, name)))
      throw refuse('a snapshot of the accounts, but this one is of the Sync database');
    const isOfEarlierCluster = (await readClusters({ environment, writer })).every(
      ({ cluster }) => Number(snapshot.ClusterCreateTime ?? 0) < Number(cluster.ClusterCreateTime),
    );
    return {
      kind: 'snapshot',
      region,
      time: Number(snapshot.SnapshotCreateTime),
      isOfEarlierCluster,
      arn,
      engineVersion,
    };
  }
  throw refuse(`a cluster snapshot of account ${environment.account} in ${regions.join(' or ')}`);
}

/** Returns the current clusters, starting with the writer's. A lost region must not block a restore, and is left out. */
async function readClusters({ environment, writer }: Search) {
  const clusters = [{ region: writer.region, cluster: writer.cluster }];
  for (const region of regionsOf(environment).filter((name) => name !== writer.region)) {
    const cluster = await readCluster(region, auroraClusterName(environment, region)).catch((error: unknown) => {
      console.error(`WARNING: the cluster in ${region} is not considered: ${explain(error)}`);
    });
    if (cluster) clusters.push({ region, cluster });
  }
  return clusters;
}

/** Lists all backups, because RDS documents the lookup by name only for a cluster that still exists. */
async function readRetainedBackups(environment: Environment, region: string) {
  const { paginateDescribeDBClusterAutomatedBackups } = (await import('@aws-sdk/client-rds')).default;
  const backups = await callRds(region, 'list retained backups', async (client) => {
    const listed: DBClusterAutomatedBackup[] = [];
    for await (const page of paginateDescribeDBClusterAutomatedBackups({ client }, {}, timeoutOptions()))
      listed.push(...(page.DBClusterAutomatedBackups ?? []));
    return listed;
  });
  const own = backups.filter(
    ({ DBClusterIdentifier }) => DBClusterIdentifier === auroraClusterName(environment, region),
  );
  return own.flatMap(({ Status, RestoreWindow, DbClusterResourceId }) => {
    const { EarliestTime: earliest, LatestTime: latest } = RestoreWindow ?? {};
    return Status === 'retained' && earliest && latest ? [{ earliest, latest, resourceId: DbClusterResourceId }] : [];
  });
}

/** Leaves out RDS's automated snapshots, whose times are in a restore window anyway. */
async function readSnapshots(environment: Environment, region: string): Promise<readonly DBClusterSnapshot[]> {
  const { paginateDescribeDBClusterSnapshots } = (await import('@aws-sdk/client-rds')).default;
  const clusters = regionsOf(environment).map((name) => auroraClusterName(environment, name));
  const snapshots: DBClusterSnapshot[] = [];
  await callRds(region, 'list snapshots', async (client) => {
    for await (const page of paginateDescribeDBClusterSnapshots({ client }, {}, timeoutOptions()))
      snapshots.push(...(page.DBClusterSnapshots ?? []));
  });
  return snapshots.filter(
    ({ DBClusterIdentifier: cluster = '', Status: status, SnapshotType: type }) =>
      clusters.includes(cluster) && status === 'available' && type !== 'automated',
  );
}
