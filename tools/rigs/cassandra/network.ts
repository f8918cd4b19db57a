/**
 * The network of the local Cassandra test cluster. Each node has a Linux network namespace, and a hub namespace routes
 * between the nodes and can partition regions. A slot is the cluster's index on this host.
 */

import { execFileSync } from 'node:child_process';
import { hubLinkAddresses, regionCidr, type TestNode, type TestRegion } from './plan.ts';

export interface ClusterNetwork {
  /** Returns the command prefix that runs a program in a node's namespace. */
  within(node: TestNode): readonly string[];
  /** Drops all packets between two regions, in both directions, without an error to either side. */
  cut(regionA: TestRegion, regionB: TestRegion): void;
  heal(regionA: TestRegion, regionB: TestRegion): void;
}

/**
 * The timeout of each `ip` command. It is long, because a command that times out on a loaded host would leak
 * namespaces.
 */
const IP_TIMEOUT_MS = 60_000;

/** Runs `ip`. @throws Error with its stderr. */
function ip(...args: readonly string[]): string {
  return execFileSync('ip', args, {
    encoding: 'utf8',
    timeout: IP_TIMEOUT_MS,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

function slotScopedName(slot: number, suffix: string): string {
  return `picl-${slot}-${suffix}`;
}

/**
 * Creates a slot's network, which must not exist yet. The calling process can reach every node, even during a
 * partition.
 */
export function createNetwork(slot: number, regions: readonly TestRegion[]): ClusterNetwork {
  const hub = slotScopedName(slot, 'hub');
  const { hub: hubAddress, user: hostAddress } = hubLinkAddresses(slot);
  ip('netns', 'add', hub);
  ip('-n', hub, 'link', 'set', 'lo', 'up');
  ip('netns', 'exec', hub, 'sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward');
  const hostLink = slotScopedName(slot, 'user');
  ip('link', 'add', hostLink, 'type', 'veth', 'peer', 'name', 'user', 'netns', hub);
  connectToHub({ hub, hubAddress, hubLink: 'user', address: hostAddress, link: hostLink, namespace: [] });
  for (const region of regions) {
    ip('route', 'add', regionCidr(region), 'via', hubAddress, 'dev', hostLink, 'src', hostAddress);
    for (const node of region.nodes) {
      const namespace = slotScopedName(slot, node.name);
      ip('netns', 'add', namespace);
      ip('-n', namespace, 'link', 'set', 'lo', 'up');
      ip('link', 'add', node.name, 'netns', hub, 'type', 'veth', 'peer', 'name', 'hub', 'netns', namespace);
      const { address } = node;
      connectToHub({ hub, hubAddress, hubLink: node.name, address, link: 'hub', namespace: ['-n', namespace] });
      ip('-n', namespace, 'route', 'add', 'default', 'via', hubAddress, 'src', address);
    }
  }
  const changeBlackholeRules = (action: 'add' | 'del', regionA: TestRegion, regionB: TestRegion) => {
    for (const [from, to] of [
      [regionA, regionB],
      [regionB, regionA],
    ] as const) {
      ip('-n', hub, 'rule', action, 'blackhole', 'from', regionCidr(from), 'to', regionCidr(to));
    }
  };
  return {
    within: ({ name }) => ['ip', 'netns', 'exec', slotScopedName(slot, name)],
    cut: (regionA, regionB) => changeBlackholeRules('add', regionA, regionB),
    heal: (regionA, regionB) => changeBlackholeRules('del', regionA, regionB),
  };
}

interface HubLink {
  readonly hub: string;
  readonly hubAddress: string;
  readonly hubLink: string;
  readonly address: string;
  readonly link: string;
  /** The `ip` arguments that select the namespace to attach; empty for the caller's. */
  readonly namespace: readonly string[];
}

/** Configures a point-to-point link, with a /32 address and route at each end. */
function connectToHub({ hub, hubAddress, hubLink, address, link, namespace }: HubLink): void {
  ip('-n', hub, 'address', 'add', `${hubAddress}/32`, 'dev', hubLink);
  ip('-n', hub, 'link', 'set', hubLink, 'up');
  ip('-n', hub, 'route', 'add', `${address}/32`, 'dev', hubLink);
  ip(...namespace, 'address', 'add', `${address}/32`, 'dev', link);
  ip(...namespace, 'link', 'set', link, 'up');
  ip(...namespace, 'route', 'add', `${hubAddress}/32`, 'dev', link);
}

/** Lists a slot's existing namespaces: one per node, plus the hub. */
export function listNamespaces(slot: number): readonly string[] {
  const prefix = slotScopedName(slot, '');
  return ip('netns', 'list')
    .split('\n')
    .map((line) => line.split(' ')[0] ?? '')
    .filter((name) => name.startsWith(prefix));
}

/** Kills the processes in a slot's namespaces and deletes the namespaces, which also removes their links and routes. */
export function removeNetwork(slot: number): void {
  for (const name of listNamespaces(slot)) {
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
