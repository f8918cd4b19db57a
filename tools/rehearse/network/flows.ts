/**
 * Verifies that the network of a rehearsal (the local emulation of AWS) allows the flows of the templates and
 * blocks all others. A flow is a permitted combination of source, destination and port range.
 * Connections from the internet start in `SANDBOX_NAMESPACE`, the network namespace of this process.
 */

import { spawn } from 'node:child_process';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import * as z from 'zod';
import { allowsPort, INTERNET as EVERYBODY, endpointName, type Flow } from '../../../cli/topology/flows.ts';
import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { INTERNET, type NetworkInterface, publicAddressOf } from '../types.ts';
import { awsAddresses, getAssignedAddress } from './aws-addresses.ts';
import { readRegionNetworks } from './declared.ts';
import { SANDBOX_NAMESPACE } from './namespaces.ts';

const CONNECT_SCRIPT = fileURLToPath(new URL('connect.py', import.meta.url));
/** The connection timeout. It allows for a lost SYN, which is retransmitted after one second. */
const CONNECT_TIMEOUT_SECONDS = 2.5;
/** SSH and Cassandra's JMX port must never be reachable. */
const FORBIDDEN_PORTS = [22, 7199];

/** An instance or load balancer with its network interfaces. */
export interface Host {
  readonly name: string;
  readonly links: readonly NetworkInterface[];
}

/** `refused` means that packets get through but nothing listens on the port. `silent` means that they are dropped. */
const outcome = z.enum(['open', 'refused', 'silent']);

export interface Attempt {
  /** The source as the flow matrix names it. */
  readonly from: string;
  readonly to: string;
  readonly port: number;
  /** The name of the connecting host. */
  readonly host: string;
  /** The source IP address. */
  readonly source: string;
  readonly address: string;
  /** Whether the flow matrix allows this connection. */
  readonly isMeant: boolean;
  readonly outcome: z.infer<typeof outcome>;
}

/** An address that can be the source or destination of a connection. */
interface Endpoint {
  readonly host: string;
  /** The names by which flows refer to this endpoint: security group IDs, or a label such as `S3`. */
  readonly names: readonly string[];
  /** The source IP address of outgoing connections, or undefined if the endpoint only accepts connections. */
  readonly source: string | undefined;
  readonly address: string;
}

interface FlowOptions {
  readonly hosts: readonly Host[];
  /**
   * Tests only every Nth forbidden connection. There are tens of thousands, and each takes seconds to time out.
   * @default 20
   */
  readonly forbiddenEvery?: number;
}

/**
 * Attempts connections between all hosts, VPC endpoints and the internet, on every port that a flow uses.
 * @param flows the result of `readTopology` for the same templates.
 */
export async function probeFlows(
  registry: ResourceRegistry,
  flows: readonly Flow[],
  { hosts, forbiddenEvery = 20 }: FlowOptions,
): Promise<readonly Attempt[]> {
  const planned = planAttempts(registry, flows, hosts);
  const forbidden = planned.filter(({ isMeant }) => !isMeant);
  const sampled = [
    ...planned.filter(({ isMeant }) => isMeant),
    ...forbidden.filter((_, index) => index % forbiddenEvery === 0),
  ];
  const outcomes = await connect(sampled);
  return sampled.map((attempt, index) => ({ ...attempt, outcome: outcomes[index] ?? 'silent' }));
}

/** Lists every combination of source, destination and port. */
function planAttempts(
  registry: ResourceRegistry,
  flows: readonly Flow[],
  hosts: readonly Host[],
): readonly Omit<Attempt, 'outcome'>[] {
  const peers = [...hosts.flatMap(hostEndpoints), ...awsEndpoints(registry)];
  const resolvedFlows = flows.map((flow) => ({
    flow,
    from: resolvePeerName(registry, flow.from),
    to: resolvePeerName(registry, flow.to),
  }));
  const labels = new Map(
    resolvedFlows.flatMap(({ flow: { from, to }, ...names }) => [
      [names.from, endpointName(from)],
      [names.to, endpointName(to)],
    ]),
  );
  const label = ({ names }: Endpoint) => names.map((name) => labels.get(name) ?? name).join(', ');
  const isAllowed = (from: readonly string[], to: readonly string[], port: number) =>
    resolvedFlows.some(
      (resolved) => from.includes(resolved.from) && to.includes(resolved.to) && allowsPort(resolved.flow, port),
    );
  const ports = [...new Set(flows.flatMap(({ fromPort, toPort }) => [fromPort, toPort])), ...FORBIDDEN_PORTS];
  return peers.flatMap((from) =>
    peers.flatMap((to) =>
      ports.flatMap((port) => {
        // VPC endpoints never initiate connections.
        if (from.source === undefined || from.host === to.host) return [];
        const isAllowedDirectly = isAllowed(from.names, to.names, port);
        // A host with internet egress can reach an internet-facing host at its public address.
        const isAllowedViaInternet =
          !isAllowedDirectly && isAllowed(from.names, [EVERYBODY], port) && isAllowed([EVERYBODY], to.names, port);
        const address =
          from.host === SANDBOX_NAMESPACE || isAllowedViaInternet ? publicAddressOf(to.address) : to.address;
        const isMeant = isAllowedDirectly || isAllowedViaInternet;
        return { from: label(from), to: label(to), port, host: from.host, source: from.source, address, isMeant };
      }),
    ),
  );
}

/** Returns the forbidden attempts that got through and the allowed attempts that were blocked. */
export function findViolations(attempts: readonly Attempt[]): readonly Attempt[] {
  return attempts.filter(({ isMeant, outcome: result }) => isMeant === (result === 'silent'));
}

function hostEndpoints({ name: host, links }: Host): readonly Endpoint[] {
  return links.map(({ address, securityGroupIds: names }) => ({ host, names, source: address, address }));
}

function awsEndpoints(registry: ResourceRegistry): readonly Endpoint[] {
  const addresses = awsAddresses(registry);
  const endpoints = readRegionNetworks(registry).flatMap((network) =>
    network.endpoints.flatMap(({ id, groupIds: names, subnetIds }) =>
      subnetIds.map((subnetId) => ({
        host: id,
        names,
        source: undefined,
        address: getAssignedAddress(addresses, id, subnetId),
      })),
    ),
  );
  return [
    ...endpoints,
    { host: SANDBOX_NAMESPACE, names: [EVERYBODY], source: INTERNET.client, address: INTERNET.client },
    { host: SANDBOX_NAMESPACE, names: [EVERYBODY, 'S3'], source: undefined, address: INTERNET.aws },
  ];
}

function resolvePeerName(registry: ResourceRegistry, peer: Flow['from'] | Flow['to']): string {
  if (typeof peer === 'string') return peer;
  return registry.byLogicalId(peer.stack.name, peer.id)?.physicalId ?? peer.key;
}

async function connect(
  attempts: readonly Pick<Attempt, 'host' | 'source' | 'address' | 'port'>[],
): Promise<readonly Attempt['outcome'][]> {
  const child = spawn('python3', [CONNECT_SCRIPT], { stdio: ['pipe', 'pipe', 'inherit'] });
  const to = attempts.map(({ host, source, address, port }) => [host, source, address, port]);
  child.stdin.end(JSON.stringify({ seconds: CONNECT_TIMEOUT_SECONDS, to }));
  return z.array(outcome).parse(await json(child.stdout));
}
