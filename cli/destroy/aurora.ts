/** Checks that an Aurora global database can be deleted. RDS detaches the writer's cluster only as the last one. */

import { readGlobalDatabase } from '../aws/rds.ts';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';

/**
 * The primary region's stack also has the global cluster, so it must be deleted last.
 * @throws Error if the writer is in the other region.
 */
export async function requireWriterInPrimary(environment: string, stacks: readonly AssembledStack[]): Promise<void> {
  const primary = resourcesOf(stacks, 'AWS::RDS::GlobalCluster')[0]?.stack.region;
  if (primary === undefined) return;
  const { writerRegion = primary, regions = [] } = (await readGlobalDatabase({ name: environment }, primary)) ?? {};
  if (writerRegion === primary || !regions.includes(primary)) return;
  throw new Error(
    `nothing was deleted, because the MySQL writer is in ${writerRegion}: first run npx picl-idp region switchover ${primary} --environment ${environment}`,
  );
}
