/**
 * Emulates the VPCs of all regions for `npm run rehearse`. Each VPC is a network namespace that acts as a router, and
 * applies the routes and security groups from the templates. The namespace of this process acts as the internet and
 * hosts the AWS endpoints.
 */

import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { type EmulatedAccount, INTERNET, type Link, type Network } from '../world.ts';
import { awsAddresses } from './aws-addresses.ts';
import { createHostBatcher, createSerialQueue, type NewHost } from './change-queue.ts';
import { type Peering, type RegionNetwork, readPeerings, readRegionNetworks, type Subnet } from './declared.ts';
import { attachSteps, detachSteps, hostRoutes, routerName, setUpStep } from './hosts.ts';
import { runSteps, SANDBOX_NAMESPACE, type Step } from './namespaces.ts';
import { type AttachedLink, renderRuleset } from './nftables.ts';
import { type Relay, startRelay } from './relay.ts';
import { diffRoutes, internetRoutes, routerAddress, routerRoutes } from './routes.ts';

/** The one-way latency between the US east and west coasts. */
export const INTER_REGION_DELAY_MS = 35;
/** Interface names on EC2 start at ens5. */
const FIRST_LINK = 5;

const ROUTER_SETTINGS = {
  'ipv4/ip_forward': 1,
  'ipv4/conf/all/rp_filter': 0,
  'ipv4/conf/default/rp_filter': 0,
  'ipv4/conf/all/send_redirects': 0,
  'ipv4/conf/default/send_redirects': 0,
};
/** Enables proxy ARP on interfaces created later, so that the router responds for every address in the VPC. */
const LINK_DEFAULTS = { 'ipv4/conf/default/proxy_arp': 1 };

/** Creates the VPCs that are already in the registry. Call `refresh` to add later ones. */
export async function openNetwork({ registry }: Pick<EmulatedAccount, 'registry'>): Promise<Network> {
  await runSteps([
    {
      namespace: SANDBOX_NAMESPACE,
      settings: ROUTER_SETTINGS,
      ip: Object.values(INTERNET).map((address) => `addr add ${address}/32 dev lo`),
    },
  ]);
  const regions = new Regions(registry);
  await regions.refresh();
  const enqueue = createSerialQueue();
  const addHosts = createHostBatcher(enqueue, (hosts) => regions.addHosts(hosts));
  const change: typeof enqueue = (one) => {
    addHosts.end();
    return enqueue(one);
  };
  return {
    addHost: addHosts.add,
    addLink: (name, link) => change(() => regions.addLink(name, link)),
    associate: (macAddress, elasticAddress) => change(() => regions.associate(macAddress, elasticAddress)),
    removeHost: (name) => change(() => regions.removeHost(name)),
    refresh: () => change(() => regions.refresh()),
    cut: () => change(() => regions.setCut(true)),
    heal: () => change(() => regions.setCut(false)),
    delay: (milliseconds) => change(() => regions.delay(milliseconds)),
    lose: (place) => change(() => regions.setLost(place, true)),
    bringBack: (place) => change(() => regions.setLost(place, false)),
    isLost: (subnetId) => regions.isLost(subnetId),
    close: () => change(() => regions.close()),
  };
}

class Regions {
  readonly #registry: ResourceRegistry;
  #networks: readonly RegionNetwork[] = [];
  readonly #relays = new Map<string, Relay & Peering>();
  /** The routes and rules last applied to each namespace, so that only differences are applied. */
  readonly #appliedRoutes = new Map<string, readonly string[]>();
  readonly #hosts = new Map<string, readonly AttachedLink[]>();
  /** The regions and Availability Zones that are disconnected. */
  readonly #lost = new Set<string>();
  #isCut = false;
  #delayMs = INTER_REGION_DELAY_MS;
  // A counter that gives each router device a unique name.
  #ports = 0;

  constructor(registry: ResourceRegistry) {
    this.#registry = registry;
  }

  async refresh(): Promise<void> {
    const before = this.#networks;
    this.#networks = readRegionNetworks(this.#registry);
    const isIn = (networks: readonly RegionNetwork[], region: string) => networks.some((one) => one.region === region);
    await runSteps(this.#networks.filter(({ region }) => !isIn(before, region)).flatMap(routerSteps));
    const relaysGone = await this.#refreshRelays();
    const routers = this.#networks.flatMap((network) =>
      this.#updateRoutes(routerName(network.region), routerRoutes(network, this.#relayDevices(network.region))),
    );
    await runSteps([
      ...this.#updateRoutes(SANDBOX_NAMESPACE, this.#networks.flatMap(internetRoutes)),
      ...routers,
      ...this.#rules(),
    ]);
    // Close relays last. Deleting a device also deletes its routes, so the route deletions above would fail.
    await Promise.all(relaysGone.map((relay) => relay.close()));
    const gone = before.filter(({ region }) => !isIn(this.#networks, region));
    for (const { region } of gone) this.#appliedRoutes.delete(routerName(region));
    await runSteps(
      gone.map(({ region }) => ({
        namespace: SANDBOX_NAMESPACE,
        ip: [`link del ${region}`, `netns del ${routerName(region)}`],
      })),
    );
  }

  /** @returns an error for each rejected host, by name. All other hosts were added. */
  async addHosts(hosts: readonly NewHost[]): Promise<ReadonlyMap<string, RangeError>> {
    await this.#refreshIfUnknown(hosts.flatMap(({ links }) => links));
    const refused = new Map<string, RangeError>();
    const added: string[] = [];
    const moved: Step[] = [];
    for (const { name, links } of hosts) {
      try {
        if (this.#hosts.has(name)) throw new RangeError(`${name} is in the network already`);
        const attached = links.map((link, index) => this.#attach(name, { ...link, index, isSetUp: true }));
        moved.push(...this.#detachMoved(attached));
        this.#hosts.set(name, attached);
        added.push(name);
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        refused.set(name, error);
      }
    }
    const links = added.flatMap((name) => this.#hosts.get(name) ?? []);
    const setUp = added.map((name) => {
      const routes = this.#updateHostRoutes(name).flatMap(({ ip = [] }) => ip);
      return setUpStep(name, this.#hosts.get(name) ?? [], routes);
    });
    await runSteps([...moved, ...attachSteps(added, links), ...setUp]);
    return refused;
  }

  async addLink(name: string, link: Link): Promise<string> {
    const links = this.#hosts.get(name);
    if (links === undefined) throw new RangeError(`${name} is not in the network`);
    await this.#refreshIfUnknown([link]);
    const attached = this.#attach(name, { ...link, index: links.length, isSetUp: false });
    const moved = this.#detachMoved([attached]);
    this.#hosts.set(name, [...links, attached]);
    await runSteps([...moved, ...attachSteps([], [attached])]);
    return attached.name;
  }

  async associate(macAddress: string, elasticAddress: string | undefined): Promise<void> {
    for (const [name, links] of this.#hosts) {
      const changed = links.map((link) => {
        if (link.macAddress === macAddress) return { ...link, elasticAddress };
        return link.elasticAddress === elasticAddress ? { ...link, elasticAddress: undefined } : link;
      });
      this.#hosts.set(name, changed);
    }
    await runSteps(this.#rules());
  }

  async removeHost(name: string): Promise<void> {
    const links = this.#hosts.get(name);
    if (links === undefined) return;
    this.#hosts.delete(name);
    this.#appliedRoutes.delete(name);
    // Deleting a region's router has already deleted its veth pairs.
    const left = links.filter((link) => this.#networks.some(({ region }) => region === link.region));
    await runSteps([...detachSteps(left), { namespace: SANDBOX_NAMESPACE, ip: [`netns del ${name}`] }]);
  }

  async setCut(isCut: boolean): Promise<void> {
    this.#isCut = isCut;
    await runSteps(this.#rules());
  }

  async delay(milliseconds: number): Promise<void> {
    if (!(milliseconds >= 0)) throw new RangeError(`got ${milliseconds}, allowed: milliseconds from 0`);
    this.#delayMs = milliseconds;
    for (const relay of this.#relays.values()) relay.delay(milliseconds);
  }

  async setLost(place: string, isLost: boolean): Promise<void> {
    const places = this.#networks.flatMap(({ region, subnets }) => [region, ...subnets.map(({ zone }) => zone)]);
    if (!places.includes(place)) {
      throw new RangeError(`got "${place}", allowed: ${[...new Set(places)].sort().join(', ')}`);
    }
    if (isLost) this.#lost.add(place);
    else this.#lost.delete(place);
    await runSteps([...this.#rules(), ...[...this.#hosts.keys()].flatMap((name) => this.#updateHostRoutes(name))]);
  }

  isLost(subnetId: string): boolean {
    const lost = this.#networks.flatMap(({ region, subnets }) =>
      subnets.filter(({ zone }) => this.#lost.has(region) || this.#lost.has(zone)),
    );
    return lost.some(({ id }) => id === subnetId);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#relays.values()].map((relay) => relay.close()));
    const names = [...this.#hosts.keys(), ...this.#networks.map(({ region }) => routerName(region))];
    await runSteps([{ namespace: SANDBOX_NAMESPACE, ip: names.map((name) => `netns del ${name}`) }]);
  }

  /**
   * Reloads the VPCs if an interface has an unknown subnet or security group, because an instance can launch before its
   * stack is complete.
   */
  async #refreshIfUnknown(links: readonly Link[]): Promise<void> {
    const subnets = new Set(this.#networks.flatMap((network) => network.subnets.map(({ id }) => id)));
    const groups = new Set(this.#networks.flatMap(({ groupIds }) => groupIds));
    const isKnown = ({ subnetId, securityGroupIds }: Link) =>
      subnets.has(subnetId) && securityGroupIds.every((id) => groups.has(id));
    if (!links.every(isKnown)) await this.refresh();
  }

  #attach(host: string, link: Link & { readonly index: number; readonly isSetUp: boolean }): AttachedLink {
    const { index, ...rest } = link;
    const network = this.#networks.find(({ region }) => region === link.region);
    const subnet = network?.subnets.find(({ id }) => id === link.subnetId);
    const group = link.securityGroupIds.find((id) => !network?.groupIds.includes(id));
    if (subnet === undefined || group !== undefined) {
      throw new RangeError(`${host}: no stack of ${link.region} has ${subnet === undefined ? link.subnetId : group}`);
    }
    this.#ports += 1;
    return { ...rest, host, subnet, name: `ens${FIRST_LINK + index}`, port: `link${this.#ports}` };
  }

  /**
   * Detaches interfaces that are moving to another instance. The previous instance may have crashed without releasing
   * them.
   */
  #detachMoved(links: readonly AttachedLink[]): readonly Step[] {
    const addresses = new Set(links.map(({ address }) => address));
    const moved: AttachedLink[] = [];
    for (const [name, own] of this.#hosts) {
      const [stays, goes] = [
        own.filter((link) => !addresses.has(link.address)),
        own.filter((link) => addresses.has(link.address)),
      ];
      if (goes.length > 0) this.#hosts.set(name, stays);
      moved.push(...goes);
    }
    return detachSteps(moved);
  }

  /**
   * Starts a relay for each new peering connection.
   * @returns the obsolete relays, which the caller must close.
   */
  async #refreshRelays(): Promise<readonly Relay[]> {
    const peerings = readPeerings(this.#registry).filter(({ regions }) =>
      regions.every((region) => this.#networks.some((network) => network.region === region)),
    );
    const gone = [...this.#relays.values()].filter(({ id }) => !peerings.some((one) => one.id === id));
    for (const { id } of gone) this.#relays.delete(id);
    for (const peering of peerings) {
      if (this.#relays.has(peering.id)) continue;
      this.#ports += 1;
      const relay = await startRelay([`peer${this.#ports}a`, `peer${this.#ports}b`], this.#delayMs);
      this.#relays.set(peering.id, { ...relay, ...peering });
      await runSteps(
        relay.devices.flatMap((device, side) => {
          const router = routerName(peering.regions[side] ?? '');
          return [
            { namespace: SANDBOX_NAMESPACE, ip: [`link set ${device} netns ${router}`] },
            { namespace: router, ip: [`link set ${device} up`] },
          ];
        }),
      );
    }
    return gone;
  }

  #relayDevices(region: string): ReadonlyMap<string, string> {
    return new Map(
      [...this.#relays].flatMap(([id, { regions, devices }]) => {
        const device = devices[regions.indexOf(region)];
        return device === undefined ? [] : [[id, device] as const];
      }),
    );
  }

  #rules(): readonly Step[] {
    const addresses = awsAddresses(this.#registry);
    const links = [...this.#hosts.values()].flat();
    return this.#networks.map((network) => ({
      namespace: routerName(network.region),
      nft: renderRuleset({
        network,
        awsAddresses: addresses,
        links: links.filter(({ region }) => region === network.region),
        lost: this.#lost.has(network.region)
          ? [network.range]
          : network.subnets.filter(({ zone }) => this.#lost.has(zone)).map(({ range }) => range),
        isCut: this.#isCut,
      }),
    }));
  }

  #updateHostRoutes(name: string): readonly Step[] {
    const isLost = ({ zone }: Subnet) => this.#lost.has(zone);
    return this.#updateRoutes(name, hostRoutes(this.#hosts.get(name) ?? [], isLost));
  }

  #updateRoutes(namespace: string, lines: readonly string[]): readonly Step[] {
    const ip = diffRoutes(this.#appliedRoutes.get(namespace) ?? [], lines);
    this.#appliedRoutes.set(namespace, lines);
    return ip.length > 0 ? [{ namespace, ip }] : [];
  }
}

/** Creates a region's router and its uplink to the internet. */
function routerSteps(network: RegionNetwork): readonly Step[] {
  const { region } = network;
  const router = routerName(region);
  return [
    { namespace: SANDBOX_NAMESPACE, ip: [`netns add ${router}`] },
    { namespace: router, settings: ROUTER_SETTINGS },
    {
      namespace: SANDBOX_NAMESPACE,
      ip: [`link add ${region} type veth peer name wan netns ${router}`, `link set ${region} up`],
    },
    {
      namespace: router,
      settings: LINK_DEFAULTS,
      ip: ['link set lo up', `addr add ${routerAddress(network)}/32 dev lo`, 'link set wan up'],
    },
  ];
}
