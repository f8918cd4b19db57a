/** The `picl-idp doctor` check that Aurora has the same patch level in both regions, which a managed failover needs. */

import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import { auroraClusterName } from '../../lib/model/names.ts';
import { twoRegionsOf } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { callRds, readCluster } from '../aws/rds.ts';
import { fault, ok, type Result, warning } from './finding.ts';

/** `EngineVersion` omits the patch level, so a patch shows only as one of these pending actions. */
const ENGINE_ACTIONS = ['system-update', 'db-upgrade'];

export async function checkPatchLevels(environment: Environment, regions: readonly string[]): Promise<Result> {
  const clusters = await Promise.all(regions.map((region) => readPatchLevel(environment, region)));
  if (new Set(clusters.map(({ version }) => version)).size > 1)
    return fault(
      `${clusters.map(({ region, version }) => `${region} runs ${version}`).join(', and ')}, so RDS refuses a failover`,
      'finish the upgrade: see "Upgrade" in docs/operations/aurora.md',
    );
  for (const { region, arn, pending } of clusters) {
    const action = pending.find((name) => clusters.some((other) => !other.pending.includes(name)));
    if (action !== undefined)
      return warning(
        `only ${region} has a pending ${action}, so RDS may refuse a failover`,
        `wait for its maintenance window, or restart it now with aws rds apply-pending-maintenance-action --region ${region} --resource-identifier ${arn} --apply-action ${action} --opt-in-type immediate`,
      );
  }
  if (twoRegionsOf(environment).mysql?.maintenanceWindow === undefined)
    return warning('RDS may patch the two regions days apart', 'set mysql.maintenanceWindow in regions/');
  return ok(`both regions run ${clusters[0]?.version}`);
}

async function readPatchLevel(environment: Environment, region: string) {
  const name = auroraClusterName(environment, region);
  const { EngineVersion: version, DBClusterArn: arn } = (await readCluster(region, name)) ?? {};
  if (arn === undefined) throw new Error(`the cluster ${name} does not exist`);
  const { PendingMaintenanceActions: resources = [] } = await callRds(region, 'list pending maintenance', (rds) =>
    rds.describePendingMaintenanceActions({ ResourceIdentifier: arn }, timeoutOptions()),
  );
  const pending = resources
    .flatMap(({ PendingMaintenanceActionDetails: details = [] }) => details)
    .flatMap(({ Action: action = '' }) => (ENGINE_ACTIONS.includes(action) ? [action] : []));
  return { region, arn, version, pending };
}
