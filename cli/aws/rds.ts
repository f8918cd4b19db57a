/** Reads the state of an environment's Aurora global database from the RDS API. */

import type { DBCluster, DBInstance, RDS } from '@aws-sdk/client-rds';
import { isAwsError, timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import { waitForCondition } from '../../app/platform/concurrency/wait-for-condition.ts';
import { systemClock } from '../../app/platform/concurrency/waiting.ts';
import { globalDatabaseName } from '../../lib/model/names.ts';
import type { Environment } from '../../regions/schema.ts';

/** RDS throttles frequent Describe calls. */
const POLL_INTERVAL_MS = 3000;

export interface GlobalDatabase {
  /** Differs for a new global cluster with the same name. */
  readonly resourceId: string;
  readonly status: string;
  readonly regions: readonly string[];
  readonly writerRegion: string | undefined;
  /** A switchover or failover that is in progress. */
  readonly moving: { readonly to: string; readonly mayLoseData: boolean; readonly isCancelling: boolean } | undefined;
}

/** @param what completes "cannot ...". */
export async function callRds<Result>(
  region: string,
  what: string,
  call: (rds: RDS) => Promise<Result>,
): Promise<Result> {
  const { default: sdk } = await import('@aws-sdk/client-rds');
  return withClient(new sdk.RDS({ region }), call).catch((cause: unknown) => {
    throw wrapAwsError(`cannot ${what} in ${region}`, cause);
  });
}

function ignoreNotFound(error: unknown): undefined {
  if (!isAwsError(error, 'GlobalClusterNotFoundFault', 'DBClusterNotFoundFault', 'DBInstanceNotFoundFault'))
    throw error;
}

/** @param region where to ask. @returns undefined if it is not deployed. */
export async function readGlobalDatabase(
  environment: Pick<Environment, 'name'>,
  region: string,
): Promise<GlobalDatabase | undefined> {
  const name = globalDatabaseName(environment);
  const response = await callRds(region, `describe the global database ${name}`, (rds) =>
    rds.describeGlobalClusters({ GlobalClusterIdentifier: name }, timeoutOptions()).catch(ignoreNotFound),
  );
  const [found] = response?.GlobalClusters ?? [];
  if (found === undefined) return undefined;
  const { Status: status = '', GlobalClusterMembers: members = [], FailoverState: failover } = found;
  const regionOf = (arn: string | undefined) => arn?.split(':')[3];
  const to = regionOf(failover?.ToDbClusterArn);
  const mayLoseData = failover?.IsDataLossAllowed === true;
  return {
    resourceId: found.GlobalClusterResourceId ?? name,
    status,
    regions: members.flatMap(({ DBClusterArn }) => regionOf(DBClusterArn) ?? []),
    writerRegion: regionOf(members.find(({ IsWriter }) => IsWriter)?.DBClusterArn),
    moving: to === undefined ? undefined : { to, mayLoseData, isCancelling: failover?.Status === 'cancelling' },
  };
}

export async function readCluster(region: string, name: string): Promise<DBCluster | undefined> {
  const response = await callRds(region, `describe the cluster ${name}`, (rds) =>
    rds.describeDBClusters({ DBClusterIdentifier: name }, timeoutOptions()).catch(ignoreNotFound),
  );
  return response?.DBClusters?.[0];
}

export async function readInstance(region: string, name: string): Promise<DBInstance | undefined> {
  const response = await callRds(region, `describe the instance ${name}`, (rds) =>
    rds.describeDBInstances({ DBInstanceIdentifier: name }, timeoutOptions()).catch(ignoreNotFound),
  );
  return response?.DBInstances?.[0];
}

/** Polls until `check` returns no reason to wait. An error is such a reason too. Prints each new reason. */
export function waitForRds(
  { what, timeoutMs, print }: { what: string; timeoutMs: number; print: (line: string) => void },
  check: () => Promise<string | undefined>,
): Promise<void> {
  const onWaiting = (reason: string) => print(`Waiting for ${what}: ${reason}`);
  return waitForCondition({ what, timeoutMs, clock: systemClock, intervalMs: POLL_INTERVAL_MS, onWaiting }, check);
}
