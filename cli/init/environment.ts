/** Builds an environment definition from the answers to `picl-idp init`. */

import { bakingAccount } from '../../regions/derived.ts';
import { subnetCidr } from '../../regions/network-plan.ts';
import type { Environment, Region, TwoRegions, Zone } from '../../regions/schema.ts';

export type ZoneName = Pick<Zone, 'name' | 'id'>;

export interface Topology {
  readonly size: 'box' | 'one-region' | 'two-regions';
  readonly store: 'sqlite' | 'cassandra' | 'mysql';
  readonly sync: boolean;
  /** The primary region first. A third region is the witness. */
  readonly regions: readonly string[];
}

export interface Answers extends Topology, Pick<Environment, 'name' | 'account' | 'publicZone'> {
  readonly domain: string;
  readonly mailbox: string;
  /** The zones of all regions. */
  readonly zones: readonly ZoneName[];
  readonly security: Pick<NonNullable<Environment['security']>, 'trail' | 'roles' | 'isolateDbwriters'>;
}

export interface RegionNeeds {
  readonly region: string;
  readonly zoneCount: number;
  readonly instanceTypes: readonly string[];
  readonly hasEndpoints: boolean;
}

export interface Estimate {
  /** Includes Sync storage. */
  readonly dollarsAMonth: number;
  readonly syncDollarsAMonth: number;
  /** The number of users whose traffic is included. */
  readonly users: number;
}

/** The first notification is sent at 80% of the budget, and most regions cost more than the estimate's. */
const BUDGET_FACTOR = 1.5;
const WITNESS_INDEX = 2;
const NODE_HOST = 20;
/** 10.100.0.0/16 to 10.255.0.0/16, which the samples and the usual 10.0.0.0/16 leave free. */
const NETWORKS = Array.from({ length: 156 }, (_, index) => `10.${100 + index}.0.0/16`);

// The smallest sizes that survive a zone outage, with no burstable instance in the path of a request.
const BOX = { instanceType: 't4g.small', volumeGiB: 10 };
const WEBHEAD = { instanceType: 'c7g.large', machinesMin: 3, machinesMax: 12 };
const SERVICE = { instanceType: 'c7g.medium', machinesMin: 3, machinesMax: 6 };
const LOG_ROUTERS = { instanceType: 't4g.small', machines: 2 };
const RING = { instanceType: 'r7g.large', volumeGiB: 100, replicationFactor: 3 };
const AURORA = { instanceType: 'db.r7g.large', engineVersion: '8.4.mysql_aurora.8.4.7' };

export function regionNeeds({ size, store, regions }: Topology): readonly RegionNeeds[] {
  const serving = [WEBHEAD, SERVICE, LOG_ROUTERS, ...(store === 'cassandra' ? [RING] : [])];
  return regions.map((region, index) => {
    if (size === 'box') return { region, zoneCount: 1, instanceTypes: [BOX.instanceType], hasEndpoints: false };
    const isWitness = index === WITNESS_INDEX;
    const instanceTypes = (isWitness ? [RING, LOG_ROUTERS] : serving).map(({ instanceType }) => instanceType);
    return { region, zoneCount: isWitness ? 1 : 3, instanceTypes, hasEndpoints: true };
  });
}

/**
 * The result is not validated, and its budget is provisional.
 * @param others the project's other environments. Their networks are avoided, and their AMIs shared.
 */
export function buildEnvironment(answers: Answers, others: readonly Environment[]): Environment {
  const { name, account, publicZone, domain, size } = answers;
  const baker = others.filter(({ images }) => images === 'recorded').map(bakingAccount)[0] ?? account;
  return {
    name,
    account,
    regions: buildRegions(answers, others),
    publicZone,
    accountsName: `accounts.${domain}`,
    tokensName: `tokens.${domain}`,
    signUp: 'open',
    mail: { via: 'ses', sender: `accounts@${domain}` },
    operatorsMailbox: answers.mailbox,
    budgetDollarsAMonth: 1,
    images: size === 'box' ? 'built' : 'recorded',
    ...(size !== 'box' && baker !== account && { imagesAccount: baker }),
    keepsData: true,
    security: { recordSessions: true, permissionsBoundary: true, ...answers.security },
    shape: size === 'box' ? { oneMachine: BOX } : { twoRegions: buildClusters(answers) },
  };
}

export function withBudget(draft: Environment, { dollarsAMonth, syncDollarsAMonth }: Estimate): Environment {
  const budgetFor = (dollars: number) => Math.ceil((dollars * BUDGET_FACTOR) / 10) * 10;
  const environment = { ...structuredClone(draft), budgetDollarsAMonth: budgetFor(dollarsAMonth - syncDollarsAMonth) };
  const sync = 'twoRegions' in environment.shape ? environment.shape.twoRegions.sync : undefined;
  if (sync) sync.budgetDollarsAMonth = budgetFor(syncDollarsAMonth);
  return environment;
}

function buildRegions(answers: Answers, others: readonly Environment[]): Region[] {
  const used = new Set(others.flatMap(({ regions }) => regions.map(({ cidr }) => cidr)));
  const free = NETWORKS.filter((cidr) => !used.has(cidr));
  let nodeCount = 0;
  return regionNeeds(answers).map(({ region, zoneCount }, index) => {
    const cidr = free[index] ?? '';
    const chosen = answers.zones.filter(({ name }) => name.slice(0, -1) === region).slice(0, zoneCount);
    const zones = chosen.map((zone, slot) => ({ ...zone, slot }));
    const ringNodes = (answers.store === 'cassandra' ? zones : []).map(({ name, slot }) => ({
      name: `ring-${++nodeCount}`,
      zone: name,
      address: subnetCidr(cidr, { kind: 'ring', slot }).replace('0/24', String(NODE_HOST)),
      seed: index !== WITNESS_INDEX,
    }));
    return { name: region, cidr, zones, ringNodes };
  });
}

function buildClusters({ store, sync, regions }: Topology): TwoRegions {
  const witness = regions[WITNESS_INDEX];
  const noWitness =
    store === 'cassandra' && regions.length > 1
      ? 'Sign-ups and password changes may fail while either region is down.'
      : 'Only Cassandra in two regions has a tie to break.';
  return {
    clusters: { webhead: WEBHEAD, keysigner: SERVICE, dbwriter: SERVICE, tokenserver: SERVICE },
    logRouters: LOG_ROUTERS,
    ...(store === 'mysql' && { store, mysql: AURORA }),
    ring: RING,
    witness: witness ? { region: witness, instanceType: RING.instanceType, volumeGiB: 50 } : { none: noWitness },
    ...(sync && { sync: { ...SERVICE, mysql: AURORA } }),
    natGateways: 'one-a-zone',
    endpointZones: 'all',
    search: { instanceType: 't3.medium.search', machines: 3, volumeGiB: 50, daysKept: 14 },
    requestsPerAddressMax: 2000,
  };
}
