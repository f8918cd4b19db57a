/** Creates and deletes the temporary Aurora cluster into which RDS restores a point in time. */

import { timeoutOptions } from '../../../app/cli/aws.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { AURORA_ENGINE, RDS_CA } from '../../../lib/mysql/engine.ts';
import { globalDatabaseName } from '../../../lib/names.ts';
import { twoRegionsOf } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import type { AuroraWriter } from '../aurora/access.ts';
import { callRds, readCluster, readInstance, waitForRds } from '../aurora/rds.ts';

const TIMEOUT_MS = 3 * HOUR_MS;

export interface TemporaryCluster {
  readonly environment: Environment;
  readonly writer: AuroraWriter;
  /** The point in time, in ms since 1970. */
  readonly to: number;
  /** The identifier of the cluster, and of its instance. */
  readonly name: string;
  readonly print: (line: string) => void;
}

export function temporaryPrefix(environment: Environment): string {
  return `${globalDatabaseName(environment)}-restore-`;
}

/** The name contains the point in time, so a rerun finds the same cluster. */
export function temporaryName(environment: Environment, to: number): string {
  return (
    temporaryPrefix(environment) +
    new Date(to)
      .toISOString()
      .replaceAll(/[-:]|\.\d+/g, '')
      .toLowerCase()
  );
}

/** @throws Error unless the cluster exists already, or RDS can restore that time. */
export async function assertRestorable({ writer: { region, cluster }, to, name }: TemporaryCluster): Promise<void> {
  const existing = await readCluster(region, name);
  if (existing?.Status === 'deleting')
    throw new Error(`${name} is still being deleted after an earlier restore to this time`);
  if (existing !== undefined) return;
  const { EarliestRestorableTime: earliest, LatestRestorableTime: latest } = cluster;
  if (earliest === undefined || latest === undefined) throw new Error(`the cluster in ${region} has no backup yet`);
  if (to < earliest.getTime() || to >= latest.getTime())
    throw new Error(
      `--to: got ${new Date(to).toISOString()}, allowed: from ${earliest.toISOString()} to before ${latest.toISOString()}`,
    );
}

/** Safe to repeat. @returns the cluster's endpoint, once it accepts connections. */
export async function createTemporaryCluster({
  environment,
  writer,
  to,
  name,
  print,
}: TemporaryCluster): Promise<string | undefined> {
  const { region, cluster } = writer;
  const Tags = Object.entries({ ...environment.tags, 'picl-idp:environment': environment.name }).map(
    ([Key, Value]) => ({ Key, Value }),
  );
  const waitUntilAvailable = (what: string, readStatus: () => Promise<string | undefined>) =>
    waitForRds({ what, timeoutMs: TIMEOUT_MS, print }, async () => {
      const status = await readStatus();
      return status === 'available' ? undefined : (status ?? 'not listed yet');
    });
  if ((await readCluster(region, name)) === undefined) {
    // Without the groups, RDS would use its defaults. The KMS key is the source's.
    const request = {
      DBClusterIdentifier: name,
      SourceDBClusterIdentifier: cluster.DBClusterIdentifier,
      RestoreToTime: new Date(to),
      DBSubnetGroupName: cluster.DBSubnetGroup,
      DBClusterParameterGroupName: cluster.DBClusterParameterGroup,
      VpcSecurityGroupIds: cluster.VpcSecurityGroups?.flatMap(({ VpcSecurityGroupId: id }) => id ?? []),
      DeletionProtection: false,
      Tags,
    };
    await callRds(region, `restore into ${name}`, (rds) =>
      rds.restoreDBClusterToPointInTime(request, timeoutOptions()),
    );
  }
  await waitUntilAvailable(`the cluster ${name}`, async () => (await readCluster(region, name))?.Status);
  if ((await readInstance(region, name)) === undefined) {
    const request = {
      DBInstanceIdentifier: name,
      DBClusterIdentifier: name,
      Engine: AURORA_ENGINE,
      DBInstanceClass: twoRegionsOf(environment).mysql?.instanceType,
      CACertificateIdentifier: RDS_CA.identifier,
      PubliclyAccessible: false,
      Tags,
    };
    await callRds(region, `create the instance ${name}`, (rds) => rds.createDBInstance(request, timeoutOptions()));
  }
  await waitUntilAvailable(`the instance ${name}`, async () => (await readInstance(region, name))?.DBInstanceStatus);
  return (await readCluster(region, name))?.Endpoint;
}

/** Starts the deletion. RDS deletes a cluster as soon as its instances are being deleted. */
export async function deleteTemporaryCluster({ writer: { region }, name }: TemporaryCluster): Promise<void> {
  await callRds(region, `delete ${name} (the restore is complete, so delete it in the RDS console)`, async (rds) => {
    await rds.deleteDBInstance({ DBInstanceIdentifier: name }, timeoutOptions());
    await rds.deleteDBCluster({ DBClusterIdentifier: name, SkipFinalSnapshot: true }, timeoutOptions());
  });
}
