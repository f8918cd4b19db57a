/** Generates docs/reference/flow-matrix.md: the network connections that the templates allow, with port and purpose. */

import { endpointName, type Flow } from '../../cli/topology/flows.ts';
import type { Topology } from '../../cli/topology/model.ts';
import { PARTIES, partyOf } from '../../cli/topology/parties.ts';

/** One flow of an environment, merged across regions. */
interface MatrixRow {
  readonly from: string;
  readonly to: string;
  readonly port: string;
  readonly why: string;
  /** The regions or region pairs in which the flow exists. */
  readonly where: string;
}

/** Lists an environment's flows, merged across regions. */
export function matrixRows({ flows, networks }: Topology): readonly MatrixRow[] {
  const regions = [...new Set(networks.networks.map(({ stack }) => stack.region))];
  const byEndpoints = Map.groupBy(
    flows,
    (flow) => `${endpointName(flow.from)}\0${endpointName(flow.to)}\0${portOf(flow)}`,
  );
  return [...byEndpoints.values()]
    .flatMap((regionalFlows): readonly MatrixRow[] => {
      const [flow] = regionalFlows;
      if (flow === undefined) return [];
      return [
        {
          from: endpointName(flow.from),
          to: endpointName(flow.to),
          port: portOf(flow),
          why: purposeOf(regionalFlows),
          where: regionsText(regionalFlows, regions),
        },
      ];
    })
    .sort((left, right) => sourceRank(left) - sourceRank(right) || (flowKey(left) < flowKey(right) ? -1 : 1));
}

/** The page explains those of these names that its tables use. */
const MEANINGS = {
  webhead: 'the public accounts API and sign-in pages',
  tokenserver: 'the public service that issues Sync tokens',
  syncstorage: 'the public service that stores Sync data. Dbwriters call it through the internet',
  keysigner: 'the internal service that signs certificates and access tokens',
  dbwriter: 'the internal service that performs all writes to the accounts database',
  'Cassandra nodes': 'the fixed network interfaces that carry database traffic',
  'Cassandra instances': 'the primary network interfaces of the same hosts',
  'MySQL instances': 'the Aurora cluster for accounts in a region. RDS replicates it outside the VPCs',
  'Sync database instances': 'the Aurora cluster of a storage node. Nodes do not replicate',
  'log router': 'the service that forwards logs to OpenSearch and S3',
  'mail sink': 'a test inbox that captures outgoing email',
  box: 'a single instance that runs all services',
};

/** @param environments topologies by name, in page order. */
export function flowMatrixPage(environments: Readonly<Record<string, Topology>>): string {
  const sections = Object.entries(environments).map(([name, topology]) => ({ name, rows: matrixRows(topology) }));
  const endpoints = sections.flatMap(({ rows }) => rows).flatMap(({ from, to }) => [from, to]);
  const meanings = Object.entries(MEANINGS).filter(([name]) => endpoints.some((endpoint) => endpoint.startsWith(name)));
  return [
    '# Network flow matrix',
    '',
    'This page lists every network connection (flow) that the CloudFormation templates allow in production. `npm run docs` generates it from',
    'the environments in `regions/` that set `keepsData`, or from all of them if none does. Run it in your clone to see your own flows.',
    '',
    'A flow is listed only if the security groups at both ends allow it and routes exist in both directions. All flows are TCP.',
    'Everything else is blocked, including SSH and Cassandra JMX.',
    '',
    '| name | meaning |',
    '|---|---|',
    ...meanings.map(([name, meaning]) => `| ${name} | ${meaning} |`),
    '',
    'In the "regions" column, a region name alone means traffic within that region, and "A to B" means traffic from region A to region B.',
    '',
    ...sections.flatMap(({ name, rows }) => [`## ${name}`, '', ...table(rows), '']),
  ].join('\n');
}

function table(rows: readonly MatrixRow[]): readonly string[] {
  return [
    '| source | destination | port | purpose | regions |',
    '|---|---|---|---|---|',
    ...rows.map(({ from, to, port, why, where }) => `| ${from} | ${to} | ${port} | ${why} | ${where} |`),
  ];
}

function sourceRank({ from }: MatrixRow): number {
  return PARTIES.indexOf(partyOf(from));
}

function flowKey({ from, to, port }: MatrixRow): string {
  return `${from} ${to} ${port}`;
}

function portOf({ fromPort, toPort }: Flow): string {
  return fromPort === toPort ? String(fromPort) : `${fromPort}-${toPort}`;
}

/** Returns the most specific egress rules' descriptions, without region names. */
function purposeOf(flows: readonly Flow[]): string {
  const descriptions = flows.flatMap(({ rules }) => {
    const egress = rules.filter(({ direction }) => direction === 'out');
    const toGroups = egress.filter(({ peer }) => 'group' in peer);
    const toRanges = egress.filter(({ peer }) => !('cidr' in peer) || peer.cidr !== '0.0.0.0/0');
    return ([toGroups, toRanges, egress].find(({ length }) => length > 0) ?? rules).map(({ why }) => why);
  });
  const reasons = descriptions.map((why) => why.replace(/ (with|of) [a-z]{2}-[a-z]+-\d$/, ''));
  return [...new Set(reasons)].join('; ');
}

function regionsText(flows: readonly Flow[], regions: readonly string[]): string {
  const pairs = flows.map(({ from, to }) => {
    const [sourceRegion, destinationRegion] = [from, to].map((end) =>
      typeof end === 'string' ? undefined : end.stack.region,
    );
    return [sourceRegion ?? destinationRegion ?? '', destinationRegion ?? sourceRegion ?? ''] as const;
  });
  const localRegions = pairs
    .filter(([sourceRegion, destinationRegion]) => sourceRegion === destinationRegion)
    .map(([sourceRegion]) => sourceRegion);
  const between = pairs.filter(([sourceRegion, destinationRegion]) => sourceRegion !== destinationRegion);
  const connectsAllRegions = between.length === regions.length * (regions.length - 1) && between.length > 0;
  return [
    ...(localRegions.length > 0 ? [[...new Set(localRegions)].join(', ')] : []),
    ...(connectsAllRegions
      ? ['between all regions']
      : between.map(([sourceRegion, destinationRegion]) => `${sourceRegion} to ${destinationRegion}`)),
  ].join('; ');
}
