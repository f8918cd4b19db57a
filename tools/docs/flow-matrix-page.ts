/** Generates docs/reference/flow-matrix.md: every allowed network connection, with its port and purpose. */

import { endpointName, type Flow } from '../../cli/topology/flows.ts';
import type { Topology } from '../../cli/topology/model.ts';
import { PARTIES, type Party, partyOf } from '../../cli/topology/parties.ts';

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

/**
 * @param environments topologies by name, in page order. The first two-region environment is listed in full, and later
 * ones as differences from it.
 */
export function flowMatrixPage(environments: Readonly<Record<string, Topology>>): string {
  const sections = Object.entries(environments).map(([name, topology]) => ({
    name,
    rows: matrixRows(topology),
    hasTwoRegions: topology.networks.networks.length > 1,
  }));
  const reference = sections.find(({ hasTwoRegions }) => hasTwoRegions);
  return [
    '# Network flow matrix',
    '',
    'This page lists every network connection (flow) that the CloudFormation templates allow. `npm run docs` generates it. Tests fail if the page',
    'is out of date, or if a flow is missing from the allowlist in `test/tools/docs/documents.test.ts`.',
    '',
    'A flow is listed only if the security groups at both ends allow it and routes exist in both directions. All flows are TCP.',
    'Everything else is blocked, including SSH and Cassandra JMX.',
    '',
    '| name | meaning |',
    '|---|---|',
    '| webhead | the public accounts API and sign-in pages |',
    '| tokenserver | the public service that issues Sync tokens |',
    '| syncstorage | the public service that stores Sync data. Dbwriters call it through the internet |',
    '| keysigner | the internal service that signs certificates and access tokens |',
    '| dbwriter | the internal service that performs all writes to the accounts database |',
    '| Cassandra nodes | the fixed network interfaces that carry database traffic |',
    '| Cassandra instances | the primary network interfaces of the same hosts |',
    '| MySQL instances | the Aurora cluster for accounts in a region. RDS replicates it outside the VPCs |',
    '| Sync database instances | the Aurora cluster of a storage node. Nodes do not replicate |',
    '| log router | the service that forwards logs to OpenSearch and S3 |',
    '| mail sink | a test inbox that captures outgoing email |',
    '| box | a single instance that runs all services |',
    '',
    'In the "regions" column, a region name alone means traffic within that region, and "A to B" means traffic from region A to region B.',
    '',
    ...(reference === undefined ? [] : overview(reference)),
    ...sections.flatMap((section) =>
      reference !== undefined && section !== reference && section.hasTwoRegions
        ? differences(section, reference)
        : [`## ${section.name}`, '', ...table(section.rows), ''],
    ),
  ].join('\n');
}

interface EnvironmentRows {
  readonly name: string;
  readonly rows: readonly MatrixRow[];
}

function overview({ name, rows }: EnvironmentRows): readonly string[] {
  return [
    `## ${name} at a glance`,
    '',
    'Each cell lists the ports that a source (column) may connect to on a destination (row).',
    'A load balancer is grouped with its instances, so a cell with the same source',
    'and destination shows traffic from a load balancer to its targets, or between Cassandra nodes.',
    '',
    ...grid(rows),
    '',
  ];
}

function differences({ name, rows }: EnvironmentRows, reference: EnvironmentRows): readonly string[] {
  const crossesRegions = ({ where }: MatrixRow) => / to |between/.test(where);
  const covers = (other: MatrixRow, row: MatrixRow) =>
    flowKey(other) === flowKey(row) && (crossesRegions(other) || !crossesRegions(row));
  const added = rows.filter((row) => !reference.rows.some((other) => covers(other, row)));
  const missing = reference.rows.filter((row) => !rows.some((other) => flowKey(other) === flowKey(row)));
  return [
    `## ${name}, where it differs from ${reference.name}`,
    '',
    ...(added.length === 0
      ? ['This environment has no additional flows.']
      : ['Additional flows:', '', ...table(added)]),
    '',
    ...(missing.length === 0
      ? []
      : [`These flows of ${reference.name} do not exist in ${name}: ${list(missing)}.`, '']),
  ];
}

function grid(rows: readonly MatrixRow[]): readonly string[] {
  const senders = partiesIn(rows.map(({ from }) => from));
  const receivers = partiesIn(rows.map(({ to }) => to));
  const cell = (to: Party, from: Party) => {
    const ports = rows.filter((row) => partyOf(row.from) === from && partyOf(row.to) === to).map(({ port }) => port);
    return [...new Set(ports)].join(', ');
  };
  return [
    `| to \\ from | ${senders.join(' | ')} |`,
    `|---|${senders.map(() => '---|').join('')}`,
    ...receivers.map((to) => `| **${to}** | ${senders.map((from) => cell(to, from)).join(' | ')} |`),
  ];
}

function table(rows: readonly MatrixRow[]): readonly string[] {
  return [
    '| source | destination | port | purpose | regions |',
    '|---|---|---|---|---|',
    ...rows.map(({ from, to, port, why, where }) => `| ${from} | ${to} | ${port} | ${why} | ${where} |`),
  ];
}

function list(rows: readonly MatrixRow[]): string {
  return rows.map(({ from, to, port }) => `${from} to ${to} on port ${port}`).join('; ');
}

function partiesIn(names: readonly string[]): readonly Party[] {
  const present = new Set(names.map(partyOf));
  return PARTIES.filter((party) => present.has(party));
}

function sourceRank({ from }: MatrixRow): number {
  return PARTIES.indexOf(partyOf(from));
}

/** Identifies a flow without its regions, which differ between environments. */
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
