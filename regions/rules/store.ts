/** Validation rules for the choice of store, and for MySQL. */

import { INSTANCE_TYPES } from '../aws-facts.ts';
import { type Rule, twoRegionsLocations } from './rule.ts';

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
      twoRegionsLocations(candidates)
        .filter(({ twoRegions: { store, mysql } }) => store === 'mysql' && mysql === undefined)
        .map(({ at }) => ({ path: `${at}.mysql`, got: undefined, allowed: 'store is mysql' })),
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
