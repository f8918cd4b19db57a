/** Validation rules for the choice of store, and for MySQL. */

import { INSTANCE_TYPES } from '../aws-facts.ts';
import { hasStore } from '../derived.ts';
import { type Rule, regionLocations, twoRegionsLocations } from './rule.ts';

/** `max_connections` of each Aurora instance. */
export const MYSQL_CONNECTIONS_MAX = 2000;
/**
 * A process opens up to 11 connections to an instance, and one instance may have to serve its whole region. That
 * leaves room for a third more processes during a rolling deploy, and for operators.
 */
const MYSQL_PROCESSES_MAX = 130;

export const STORE_RULES: readonly Rule[] = [
  {
    id: 'store-declared',
    rule: 'the store that the services use must be declared',
    check: (candidates) =>
      twoRegionsLocations(candidates).flatMap(({ at, twoRegions }) => {
        const field = twoRegions.store === 'mysql' ? 'mysql' : 'ring';
        const allowed = `store is ${twoRegions.store ?? 'cassandra by default'}`;
        return twoRegions[field] === undefined ? [{ path: `${at}.${field}`, got: undefined, allowed }] : [];
      }),
  },
  {
    id: 'ring-nodes-declared',
    rule: 'an environment without ring must have no Cassandra nodes and no witness region',
    check: (candidates) =>
      regionLocations(candidates)
        .filter(({ environment }) => hasStore(environment, 'mysql') && !hasStore(environment, 'cassandra'))
        .filter(({ region }) => region.ringNodes.length > 0)
        .map(({ at, region }) => ({ path: `${at}.ringNodes`, got: region.ringNodes.map(({ name }) => name) })),
  },
  {
    id: 'mysql-connections',
    rule: `at most ${MYSQL_PROCESSES_MAX} processes in a region may connect to MySQL: one for each webhead vCPU, dbwriter and token server at machinesMax`,
    check: (candidates) =>
      twoRegionsLocations(candidates).flatMap(({ at, twoRegions: { mysql, clusters } }) => {
        const { webhead, dbwriter, tokenserver } = clusters;
        const vcpus = INSTANCE_TYPES[webhead.instanceType]?.vcpus ?? 1;
        const processes = webhead.machinesMax * vcpus + dbwriter.machinesMax + tokenserver.machinesMax;
        return mysql && processes > MYSQL_PROCESSES_MAX ? [{ path: `${at}.clusters`, got: processes }] : [];
      }),
  },
];
