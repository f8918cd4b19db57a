/** Validation rules for Sync storage. The rules in `size.ts` cover its instance type and counts. */

import { servingRegions, syncNodeNames, syncNodeUrl } from '../derived.ts';
import { type Candidates, type Rule, twoRegionsLocations } from './rule.ts';

/** The token server's limit. `regions/` cannot import it, so a test keeps the two equal. */
const NODE_URL_LENGTH_MAX = 64;

export const SYNC_RULES: readonly Rule[] = [
  {
    id: 'sync-region',
    rule: 'Sync storage must be in a serving region',
    check: (candidates) =>
      syncLocations(candidates)
        .filter(({ sync, regionNames }) => sync.region !== undefined && !regionNames.includes(sync.region))
        .map(({ at, sync, regionNames }) => ({
          path: `${at}.sync.region`,
          got: sync.region,
          allowed: regionNames.join(', '),
        })),
  },
  {
    id: 'sync-node-per-region',
    rule: 'nodePerRegion needs two serving regions',
    check: (candidates) =>
      syncLocations(candidates)
        .filter(({ sync, regionNames }) => sync.nodePerRegion && regionNames.length < 2)
        .map(({ at }) => ({ path: `${at}.sync.nodePerRegion`, got: true, allowed: 'false' })),
  },
  {
    // Only an import keeps the schedules from deleting the master secret before the cluster, and imports are regional.
    id: 'sync-nightly-deletion',
    rule: 'an environment with deletedAtHour must have Sync storage only in its first region',
    check: (candidates) =>
      syncLocations(candidates)
        .filter(({ environment: { lifetime } }) => lifetime !== undefined && 'deletedAtHour' in lifetime)
        .flatMap(({ at, sync, regionNames }) => {
          const isElsewhere = sync.region !== undefined && regionNames.indexOf(sync.region) > 0;
          return [
            ...(isElsewhere ? [{ path: `${at}.sync.region`, got: sync.region }] : []),
            ...(sync.nodePerRegion ? [{ path: `${at}.sync.nodePerRegion`, got: true, allowed: 'false' }] : []),
          ];
        }),
  },
  {
    id: 'sync-capacity',
    rule: 'db.serverless, and no other class, needs a capacity whose minAcus does not exceed its maxAcus',
    check: (candidates) =>
      syncLocations(candidates).flatMap(({ at, sync }) => {
        const { instanceType, capacity } = sync.mysql;
        const isValid = instanceType === 'db.serverless' ? capacity && capacity.minAcus <= capacity.maxAcus : !capacity;
        return isValid ? [] : [{ path: `${at}.sync.mysql.capacity`, got: capacity }];
      }),
  },
  {
    id: 'sync-url-length',
    rule: `the storage node URL of each serving region must have at most ${NODE_URL_LENGTH_MAX} characters`,
    check: (candidates) =>
      syncLocations(candidates).flatMap(({ label, environment, regionNames }) =>
        regionNames
          .map((name) => ({ path: `${label}.publicZone.name`, got: syncNodeUrl(environment, name) }))
          .filter(({ got }) => got.length > NODE_URL_LENGTH_MAX),
      ),
  },
  {
    id: 'sync-name-reserved',
    rule: 'the names sync.ZONE and REGION.sync.ZONE are reserved for Sync storage, and with nodePerRegion also its direct. and failover. names',
    check: (candidates) =>
      syncLocations(candidates).flatMap(({ label, environment, sync, regionNames }) => {
        // A service named sync.ZONE would have the node's name as its regional name.
        const parent = `sync.${environment.publicZone.name}`;
        const nodeNames = regionNames.map((name) => syncNodeNames(environment, name));
        const reserved = [
          parent,
          ...nodeNames.flatMap((names) => (sync.nodePerRegion ? Object.values(names) : [names.node])),
        ];
        return (['accountsName', 'tokensName'] as const)
          .map((field) => ({ path: `${label}.${field}`, got: environment[field] }))
          .filter(({ got }) => reserved.includes(got));
      }),
  },
];

/** Every environment with `sync`, and the names of its serving regions, any of which may have to host the node. */
function syncLocations(candidates: Candidates) {
  return twoRegionsLocations(candidates).flatMap((location) => {
    const { sync } = location.twoRegions;
    const regionNames = servingRegions(location.environment).map(({ name }) => name);
    return sync === undefined ? [] : [{ ...location, sync, regionNames }];
  });
}
