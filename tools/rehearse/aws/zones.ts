/** Reads Availability Zone IDs from `regions/`, because moto (the AWS API mock) maps zone names to different IDs. */

import { loadEnvironments } from '../../../regions/environments.ts';
import type { Zone } from '../../../regions/schema.ts';

/**
 * Returns the zones that any environment uses in a region, sorted by name. A zone name maps to different zone IDs in
 * different accounts. If environments disagree, the ID configured for `account` is used.
 */
export function configuredZones(
  account: string,
  region: string,
  environments = loadEnvironments().environments,
): readonly Zone[] {
  // Sort the given account last, so that its zones overwrite the others in the map below.
  const zones = environments
    .toSorted((a, b) => Number(a.account === account) - Number(b.account === account))
    .flatMap(({ regions }) => regions)
    .filter(({ name }) => name === region)
    .flatMap((regionConfig) => regionConfig.zones);
  return [...new Map(zones.map((zone) => [zone.name, zone])).values()].sort((a, b) => a.name.localeCompare(b.name));
}
