/** Creates and deletes the temporary Aurora cluster into which RDS restores a backup. */

import { timeoutOptions } from '../../../app/platform/aws/aws.ts';
import { HOUR_MS, MINUTE_MS } from '../../../app/platform/durations.ts';
import type { MysqlError } from '../../../app/storage/mysql/errors.ts';
import { AURORA_ENGINE, RDS_CA } from '../../../lib/model/aurora-engine.ts';
import { globalDatabaseName } from '../../../lib/model/names.ts';
import { twoRegionsOf } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { callRds, readCluster, readInstance, waitForRds } from '../../aws/rds.ts';
import type { AuroraAccess, AuroraEndpoint } from '../aurora/access.ts';
import { logInToWriter } from '../aurora/setup.ts';
import type { Backup } from './backups.ts';

const TIMEOUT_MS = 3 * HOUR_MS;
/** RDS applies a new password in the background, usually within a minute or two. */
const PASSWORD_TIMEOUT_MS = 15 * MINUTE_MS;

export interface TemporaryCluster {
  readonly access: AuroraAccess;
  readonly backup: Backup;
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

/** @throws Error if the cluster is being deleted. */
export async function hasTemporaryCluster(region: string, name: string): Promise<boolean> {
  const existing = await readCluster(region, name);
  if (existing?.Status === 'deleting')
    throw new Error(`${name} is still being deleted after an earlier restore to this time`);
  return existing !== undefined;
}

/** Safe to repeat. @returns the route to the cluster, once the operator can log in to it. */
export async function createTemporaryCluster(temporary: TemporaryCluster): Promise<AuroraEndpoint> {
  const { access, backup, name, print } = temporary;
  const { environment } = access;
  const { region } = backup;
  const Tags = Object.entries({ ...environment.tags, 'picl-idp:environment': environment.name }).map(
    ([Key, Value]) => ({ Key, Value }),
  );
  const waitUntilAvailable = (what: string, readStatus: () => Promise<string | undefined>) =>
    waitForRds({ what, timeoutMs: TIMEOUT_MS, print }, async () => {
      const status = await readStatus();
      return status === 'available' ? undefined : (status ?? 'not listed yet');
    });
  if (!(await hasTemporaryCluster(region, name))) {
    const cluster = await access.cluster(region);
    // Without the groups, RDS would use its defaults. The KMS key is the backup's.
    const request = {
      DBClusterIdentifier: name,
      DBSubnetGroupName: cluster.DBSubnetGroup,
      DBClusterParameterGroupName: cluster.DBClusterParameterGroup,
      VpcSecurityGroupIds: cluster.VpcSecurityGroups?.flatMap(({ VpcSecurityGroupId: id }) => id ?? []),
      DeletionProtection: false,
      Tags,
    };
    await callRds<unknown>(region, `restore into ${name}`, (rds) => {
      if (backup.kind === 'snapshot') {
        const source = { SnapshotIdentifier: backup.arn, Engine: AURORA_ENGINE, EngineVersion: backup.engineVersion };
        return rds.restoreDBClusterFromSnapshot({ ...request, ...source }, timeoutOptions());
      }
      const source =
        backup.kind === 'retained'
          ? { SourceDbClusterResourceId: backup.resourceId }
          : { SourceDBClusterIdentifier: cluster.DBClusterIdentifier };
      const RestoreToTime = new Date(backup.time);
      return rds.restoreDBClusterToPointInTime({ ...request, ...source, RestoreToTime }, timeoutOptions());
    });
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
  const endpoint = await access.reach(region, (await readCluster(region, name))?.Endpoint);
  await resetMasterPassword(temporary, endpoint);
  return endpoint;
}

/** A backup has the master password of its time, which is lost if the secrets were generated again. */
async function resetMasterPassword({ backup, name, print }: TemporaryCluster, endpoint: AuroraEndpoint): Promise<void> {
  const isRefused = async () => {
    await using cleanup = new AsyncDisposableStack();
    return await logInToWriter({ ...endpoint, name }, cleanup).then(
      () => false,
      (error: Error) =>
        (error.cause as MysqlError | undefined)?.code === 'ER_ACCESS_DENIED_ERROR' || Promise.reject(error),
    );
  };
  if (!(await isRefused())) return;
  const request = { DBClusterIdentifier: name, MasterUserPassword: endpoint.login.password, ApplyImmediately: true };
  await callRds(backup.region, `reset the master password of ${name}`, (rds) =>
    rds.modifyDBCluster(request, timeoutOptions()),
  );
  await waitForRds({ what: `the master password of ${name}`, timeoutMs: PASSWORD_TIMEOUT_MS, print }, async () =>
    (await isRefused()) ? 'not applied yet' : undefined,
  );
}

/** Starts the deletion. RDS deletes a cluster as soon as its instances are being deleted. */
export async function deleteTemporaryCluster({ backup: { region }, name }: TemporaryCluster): Promise<void> {
  await callRds(region, `delete ${name} (the restore is complete, so delete it in the RDS console)`, async (rds) => {
    await rds.deleteDBInstance({ DBInstanceIdentifier: name }, timeoutOptions());
    await rds.deleteDBCluster({ DBClusterIdentifier: name, SkipFinalSnapshot: true }, timeoutOptions());
  });
}
