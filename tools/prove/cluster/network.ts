/**
 * The network of the local Cassandra test cluster. Each node has a Linux network namespace, and a hub namespace routes
 * between the nodes and can partition regions. A slot is the cluster's index on this host.
 */

import { execFileSync } from 'node:child_process';
import { hubLinkAddresses, networkOf, type TestNode, type TestRegion } from './plan.ts';

export interface ClusterNetwork {
  /** Returns the command prefix that runs a program in a node's namespace. */
  within(node: TestNode): readonly string[];
  /** Drops all packets between two regions, in both directions, without an error to either side. */
  cut(one: TestRegion, other: TestRegion): void;
  heal(one: TestRegion, other: TestRegion): void;
}

/** Generous, because a timeout on a loaded host would leak namespaces. */
const IP_TIMEOUT_MS = 60_000;

/** Runs `ip`. @throws Error with its stderr. */
function ip(...parameters: readonly string[]): string {
  return execFileSync('ip', parameters, {
    encoding: 'utf8',
    timeout: IP_TIMEOUT_MS,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

function nameOf(slot: number, part: string): string {
  return `picl-${slot}-${part}`;
}

/**
 * Creates a slot's network, which must not exist yet. The calling process can reach every node, even during a
 * partition.
 */
export function makeNetwork(slot: number, regions: readonly TestRegion[]): ClusterNetwork {
  const hub = nameOf(slot, 'hub');
  const { hub: hubAddress, user: userAddress } = hubLinkAddresses(slot);
  ip('netns', 'add', hub);
  ip('-n', hub, 'link', 'set', 'lo', 'up');
  ip('netns', 'exec', hub, 'sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward');
  const userLink = nameOf(slot, 'user');
  ip('link', 'add', userLink, 'type', 'veth', 'peer', 'name', 'user', 'netns', hub);
  joinToHub({ hub, hubAddress, hubLink: 'user', address: userAddress, link: userLink, namespace: [] });
  for (const region of regions) {
    ip('route', 'add', networkOf(region), 'via', hubAddress, 'dev', userLink, 'src', userAddress);
    for (const node of region.nodes) {
      const namespace = nameOf(slot, node.name);
      ip('netns', 'add', namespace);
      ip('-n', namespace, 'link', 'set', 'lo', 'up');
      ip('link', 'add', node.name, 'netns', hub, 'type', 'veth', 'peer', 'name', 'hub', 'netns', namespace);
      const { address } = node;
      joinToHub({ hub, hubAddress, hubLink: node.name, address, link: 'hub', namespace: ['-n', namespace] });
      ip('-n', namespace, 'route', 'add', 'default', 'via', hubAddress, 'src', address);
    }
  }
  const bothWays = (action: 'add' | 'del', one: TestRegion, other: TestRegion) => {
    for (const [from, to] of [
      [one, other],
      [other, one],
    ] as const) {
      ip('-n', hub, 'rule', action, 'blackhole', 'from', networkOf(from), 'to', networkOf(to));
    }
  };
  return {
    within: ({ name }) => ['ip', 'netns', 'exec', nameOf(slot, name)],
    cut: (one, other) => bothWays('add', one, other),
    heal: (one, other) => bothWays('del', one, other),
  };
}

interface Join {
  readonly hub: string;
  readonly hubAddress: string;
  readonly hubLink: string;
  readonly address: string;
  readonly link: string;
  /** The `ip` arguments that select the namespace to attach; empty for the caller's. */
  readonly namespace: readonly string[];
}

/** Configures a point-to-point link, with a /32 address and route at each end. */
function joinToHub({ hub, hubAddress, hubLink, address, link, namespace }: Join): void {
  ip('-n', hub, 'address', 'add', `${hubAddress}/32`, 'dev', hubLink);
  ip('-n', hub, 'link', 'set', hubLink, 'up');
  ip('-n', hub, 'route', 'add', `${address}/32`, 'dev', hubLink);
  ip(...namespace, 'address', 'add', `${address}/32`, 'dev', link);
  ip(...namespace, 'link', 'set', link, 'up');
  ip(...namespace, 'route', 'add', `${hubAddress}/32`, 'dev', link);
}

/** Lists a slot's existing namespaces: one per node, plus the hub. */
export function namespacesOf(slot: number): readonly string[] {
  const prefix = nameOf(slot, '');
  return ip('netns', 'list')
    .split('\n')
    .map((line) => line.split(' ')[0] ?? '')
    .filter((name) => name.startsWith(prefix));
}

/** Kills the processes in a slot's namespaces and deletes the namespaces, which also removes their links and routes. */
export function removeNetwork(slot: number): void {
  for (const name of namespacesOf(slot)) {
    for (const pid of ip('netns', 'pids', name).split('\n').filter(Boolean)) kill(Number(pid));
    ip('netns', 'delete', name);
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // The process has already exited.
  }
}
