/** Builds an environment definition from the answers to `picl-idp init`. */

import { addressAt, overlaps } from '../../regions/cidr.ts';
import { bakingAccount } from '../../regions/derived.ts';
import { subnetCidr } from '../../regions/network-plan.ts';
import { type Environment, type Region, type TwoRegions, withKind, type Zone } from '../../regions/schema.ts';
import { type Audience, sizeBox, sizeClusters } from './sizing.ts';

export type ZoneName = Pick<Zone, 'name' | 'id'>;

export interface Topology extends Audience {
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

const LOG_ROUTERS = { instanceType: 't4g.small', machines: 2 };
const WITNESS = { instanceType: 'r7g.large', volumeGiB: 50 };
const AURORA = { instanceType: 'db.r7g.large', engineVersion: '8.4.mysql_aurora.8.4.10' };

export function regionNeeds(topology: Topology): readonly RegionNeeds[] {
  const { size, store, sync, regions } = topology;
  const { clusters, storage, ring } = sizeClusters(topology);
  const serving = [
    ...Object.values(clusters),
    LOG_ROUTERS,
    ...(sync ? [storage] : []),
    ...(store === 'cassandra' ? [ring] : []),
  ];
  return regions.map((region, index) => {
    if (size === 'box')
      return { region, zoneCount: 1, instanceTypes: [sizeBox(topology).instanceType], hasEndpoints: false };
    const isWitness = index === WITNESS_INDEX;
    const instanceTypes = new Set(
      (isWitness ? [WITNESS, LOG_ROUTERS] : serving).map(({ instanceType }) => instanceType),
    );
    return { region, zoneCount: isWitness ? 1 : 3, instanceTypes: [...instanceTypes], hasEndpoints: true };
  });
}

/** Says what the choice gives up, compared with the next larger one. */
export function describeTradeOffs(topology: Topology): string {
  if (topology.size === 'box')
    return `The box admits ${sizeBox(topology).users?.toLocaleString('en-US')} Sync users until you change its users field. It has no WAF and no isolation between its services, and is down while its zone is. A lost volume loses up to a day of changes. --size one-region avoids that.`;
  const { syncDatabase } = sizeClusters(topology);
  return [
    topology.size === 'one-region' &&
      'One region survives the loss of a zone, but not of the region. --size two-regions keeps accounts available then.',
    topology.size === 'one-region' &&
      topology.store === 'cassandra' &&
      'For one region, --store mysql is recommended, because you then operate no Cassandra nodes: see docs/aws/choosing-a-store.md.',
    topology.sync &&
      (topology.size === 'one-region'
        ? 'Sync pauses while the region is down.'
        : "Each region has a storage node, sized for all users. While one is down, its users' Sync pauses until you move them."),
    topology.sync &&
      syncDatabase?.capacity &&
      'The serverless Sync database has a small cache, and needs time to scale up.',
    'A sudden burst of sign-ins gets 503 until the webheads have scaled out.',
  ]
    .filter(Boolean)
    .join(' ');
}

/**
 * The result is not validated, and its budget is provisional.
 * @param others the project's other environments. Their networks are avoided, and their AMIs shared.
 */
export function buildEnvironment(answers: Answers, others: readonly Environment[]): Environment {
  const { name, account, publicZone, domain, size } = answers;
  const baker = others.filter(({ images }) => images === 'recorded').map(bakingAccount)[0] ?? account;
  return withKind({
    name,
    account,
    regions: buildRegions(answers, others),
    publicZone,
    accountsName: `accounts.${domain}`,
    tokensName: `tokens.${domain}`,
    signUp: 'closed',
    signUpAllow: [answers.mailbox],
    mail: { via: 'ses', sender: `accounts@${domain}` },
    operatorsMailbox: answers.mailbox,
    budgetDollarsAMonth: 1,
    images: size === 'box' ? 'built' : 'recorded',
    ...(size !== 'box' && baker !== account && { imagesAccount: baker }),
    keepsData: true,
    security: { recordSessions: true, permissionsBoundary: true, ...answers.security },
    shape: size === 'box' ? { oneMachine: sizeBox(answers) } : { twoRegions: buildClusters(answers) },
  });
}

export function withBudget(draft: Environment, { dollarsAMonth, syncDollarsAMonth }: Estimate): Environment {
  const budgetFor = (dollars: number) => Math.ceil((dollars * BUDGET_FACTOR) / 10) * 10;
  const environment = { ...structuredClone(draft), budgetDollarsAMonth: budgetFor(dollarsAMonth - syncDollarsAMonth) };
  const sync = environment.kind === 'cluster' ? environment.shape.twoRegions.sync : undefined;
  if (sync) sync.budgetDollarsAMonth = budgetFor(syncDollarsAMonth);
  return environment;
}

function buildRegions(answers: Answers, others: readonly Environment[]): Region[] {
  const used = others.flatMap(({ regions }) => regions.map(({ cidr }) => cidr));
  const free = NETWORKS.filter((cidr) => !used.some((other) => overlaps(other, cidr)));
  let nodeCount = 0;
  return regionNeeds(answers).map(({ region, zoneCount }, index) => {
    const cidr = free[index] ?? '';
    const chosen = answers.zones.filter(({ name }) => name.slice(0, -1) === region).slice(0, zoneCount);
    const zones = chosen.map((zone, slot) => ({ ...zone, slot }));
    const ringNodes = (answers.store === 'cassandra' ? zones : []).map(({ name, slot }) => ({
      name: `ring-${++nodeCount}`,
      zone: name,
      address: addressAt(subnetCidr(cidr, { kind: 'ring', slot }), NODE_HOST),
      seed: index !== WITNESS_INDEX,
    }));
    return { name: region, cidr, zones, ringNodes };
  });
}

function buildClusters(topology: Topology): TwoRegions {
  const { size, store, sync, regions } = topology;
  const { clusters, ring, search, storage, syncDatabase } = sizeClusters(topology);
  const nodes = size === 'two-regions' ? { nodePerRegion: true } : {};
  const witness = regions[WITNESS_INDEX];
  const noWitness =
    store === 'cassandra' && regions.length > 1
      ? 'Sign-ups and password changes may fail while either region is down.'
      : 'Only Cassandra in two regions has a tie to break.';
  return {
    clusters,
    logRouters: LOG_ROUTERS,
    ...(store === 'mysql' && { store, mysql: AURORA }),
    ring,
    witness: witness ? { region: witness, ...WITNESS } : { none: noWitness },
    ...(sync && { sync: { ...nodes, ...storage, mysql: { ...AURORA, ...syncDatabase } } }),
    natGateways: 'one-a-zone',
    endpointZones: 'two',
    idleTimeoutSeconds: 175,
    ecdsaCertificates: true,
    probe: true,
    search,
    requestsPerAddressMax: 2000,
  };
}
