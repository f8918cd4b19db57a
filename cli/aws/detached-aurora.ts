/**
 * Tracks a writer that `region promote --detach` took out of the global database. RDS then still names the old writer,
 * and a cluster may also have been detached to retire it. A tag on the cluster tells the two cases apart.
 */

import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import { auroraClusterName } from '../../lib/model/names.ts';
import { servingRegions } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { callRds, type GlobalDatabase, readCluster, readGlobalDatabase } from './rds.ts';

/** The value is the global cluster's resource id, so the tag stops counting once that cluster has been rebuilt. */
const WRITER_TAG = 'picl-idp:detached-writer';
const LOST_REGION_VARIABLE = 'PICL_IDP_LOST_REGION';

export const REBUILD_ADVICE = 'see "Rebuild the MySQL replica" in docs/runbook.md';

/**
 * Like `readGlobalDatabase`, but `writerRegion` may name a detached writer, which `regions` then lacks.
 * @param candidates the regions in which to look for one.
 */
export async function readDatabase(
  environment: Environment,
  apiRegion: string,
  candidates: readonly string[] = servingRegions(environment).map(({ name }) => name),
): Promise<GlobalDatabase | undefined> {
  const database = await readGlobalDatabase(environment, apiRegion);
  if (database === undefined) return undefined;
  for (const region of candidates.filter((name) => !database.regions.includes(name))) {
    // After a managed failover, RDS may leave the lost region out too. Only the operator can tell that from a detach.
    if (region !== apiRegion && region === process.env[LOST_REGION_VARIABLE]) continue;
    const cluster = await readCluster(region, auroraClusterName(environment, region)).catch((cause: unknown) => {
      if (region === apiRegion) throw cause;
      const advice = `try again, or set ${LOST_REGION_VARIABLE}=${region} if the writer is in ${database.writerRegion}`;
      throw new Error(`cannot tell whether ${region} has a detached MySQL writer (${advice})`, { cause });
    });
    if (cluster?.TagList?.some(({ Key, Value }) => Key === WRITER_TAG && Value === database.resourceId))
      return { ...database, writerRegion: region, moving: undefined };
  }
  return database;
}

export async function markDetachedWriter(
  region: string,
  clusterArn: string | undefined,
  { resourceId }: GlobalDatabase,
): Promise<void> {
  await callRds(region, 'tag the detached cluster', (rds) =>
    rds.addTagsToResource(
      { ResourceName: clusterArn, Tags: [{ Key: WRITER_TAG, Value: resourceId }] },
      timeoutOptions(),
    ),
  );
}
