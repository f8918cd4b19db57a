/** Generates docs/flow-matrix.md: every allowed network connection, with its port and purpose. */

import { endName, type Flow } from '../../cli/topology/flows.ts';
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
  const byEndpoints = Map.groupBy(flows, (flow) => `${endName(flow.from)}\0${endName(flow.to)}\0${portOf(flow)}`);
  return [...byEndpoints.values()]
    .flatMap((own): readonly MatrixRow[] => {
      const [flow] = own;
      if (flow === undefined) return [];
      return [
        {
          from: endName(flow.from),
          to: endName(flow.to),
          port: portOf(flow),
          why: purposeOf(own),
          where: regionsText(own, regions),
        },
      ];
    })
    .sort((left, right) => orderOf(left) - orderOf(right) || (textOf(left) < textOf(right) ? -1 : 1));
}

/**
 * @param environments topologies by name, in page order. The first two-region environment is listed in full, and later
 * ones as differences from it.
 */
export function flowMatrixPage(environments: Readonly<Record<string, Topology>>): string {
  const all = Object.entries(environments).map(([name, topology]) => ({
    name,
    rows: matrixRows(topology),
    hasTwoRegions: topology.networks.networks.length > 1,
  }));
  const reference = all.find(({ hasTwoRegions }) => hasTwoRegions);
  return [
    '# Network flow matrix',
    '',
    'Generated from the templates by `npm run docs`. Tests fail if this page is out of date or a flow is not on their allowlist.',
    'A flow is listed only if the security groups at both ends allow it and routes exist in both directions. All flows are TCP.',
    'Everything else is blocked, including SSH and Cassandra JMX. Sources and destinations are named by security group description.',
    '',
    ...(reference === undefined ? [] : overview(reference)),
    ...all.flatMap((one) =>
      reference !== undefined && one !== reference && one.hasTwoRegions
        ? differences(one, reference)
        : [`## ${one.name}`, '', ...table(one.rows), ''],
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
    'Ports by source (columns) and destination (rows). A load balancer is grouped with its instances, so a cell with the same source',
    'and destination shows traffic from a load balancer to its targets, or between Cassandra nodes.',
    '',
    ...grid(rows),
    '',
  ];
}

function differences({ name, rows }: EnvironmentRows, reference: EnvironmentRows): readonly string[] {
  const without = (some: readonly MatrixRow[], others: readonly MatrixRow[]) =>
    some.filter((row) => !others.some((other) => textOf(other) === textOf(row)));
  const [added, missing] = [without(rows, reference.rows), without(reference.rows, rows)];
  return [
    `## ${name}, where it differs from ${reference.name}`,
    '',
    ...(added.length === 0 ? ['It allows no other connections.'] : table(added)),
    '',
    ...(missing.length === 0 ? [] : [`It does not have these flows: ${list(missing)}.`, '']),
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
    '| from | to | port | why | where |',
    '|---|---|---|---|---|',
    ...rows.map(({ from, to, port, why, where }) => `| ${from} | ${to} | ${port} | ${why} | ${where} |`),
  ];
}

function list(rows: readonly MatrixRow[]): string {
  return rows.map(({ from, to, port }) => `${from} to ${to} on ${port}`).join('; ');
}

function partiesIn(names: readonly string[]): readonly Party[] {
  const found = new Set(names.map(partyOf));
  return PARTIES.filter((party) => found.has(party));
}

function orderOf({ from }: MatrixRow): number {
  return PARTIES.indexOf(partyOf(from));
}

/** Identifies a flow without its regions, which differ between environments. */
function textOf({ from, to, port }: MatrixRow): string {
  return `${from} ${to} ${port}`;
}

function portOf({ fromPort, toPort }: Flow): string {
  return fromPort === toPort ? String(fromPort) : `${fromPort}-${toPort}`;
}

/** Returns the egress rules' descriptions without region names. Rules that target a security group take precedence. */
function purposeOf(flows: readonly Flow[]): string {
  const words = flows.flatMap(({ rules }) => {
    const narrow = rules.filter(({ way, peer }) => way === 'out' && 'group' in peer);
    const out = narrow.length > 0 ? narrow : rules.filter(({ way }) => way === 'out');
    return (out.length > 0 ? out : rules).map(({ why }) => why);
  });
  const reasons = words.map((why) => why.replace(/ (with|of) [a-z]{2}-[a-z]+-\d$/, ''));
  return [...new Set(reasons)].join('; ');
}

function regionsText(flows: readonly Flow[], regions: readonly string[]): string {
  const pairs = flows.map(({ from, to }) => {
    const [here, there] = [from, to].map((end) => (typeof end === 'string' ? undefined : end.stack.region));
    return [here ?? there ?? '', there ?? here ?? ''] as const;
  });
  const within = pairs.filter(([here, there]) => here === there).map(([here]) => here);
  const between = pairs.filter(([here, there]) => here !== there);
  const isEverywhere = between.length === regions.length * (regions.length - 1) && between.length > 0;
  return [
    ...(within.length > 0 ? [[...new Set(within)].join(', ')] : []),
    ...(isEverywhere ? ['between all regions'] : between.map(([here, there]) => `${here} to ${there}`)),
  ].join('; ');
}
