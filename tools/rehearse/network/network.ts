/**
 * Emulates the VPCs of all regions for `npm run rehearse`, with Linux network namespaces.
 * - Each VPC is a namespace that acts as a router, and applies the routes and security groups from the templates.
 * - Each host (an instance or load balancer) is a namespace. Its links (network interfaces) connect it to the router.
 * - Each VPC peering is a relay: a process that forwards packets between two routers, with a delay.
 * - The namespace of this process, `SANDBOX_NAMESPACE`, acts as the internet and serves the emulated AWS endpoints.
 */

import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { type EmulatedAccount, INTERNET, type Network, type NetworkInterface } from '../types.ts';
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
const FIRST_INTERFACE_NUMBER = 5;

const ROUTER_SETTINGS = {
  'ipv4/ip_forward': 1,
  'ipv4/conf/all/rp_filter': 0,
  'ipv4/conf/default/rp_filter': 0,
  'ipv4/conf/all/send_redirects': 0,
  'ipv4/conf/default/send_redirects': 0,
};
/** Enables proxy ARP on interfaces created later, so that the router responds for every address in the VPC. */
const LINK_DEFAULTS = { 'ipv4/conf/default/proxy_arp': 1 };

/** Creates the VPCs that are in the registry of deployed resources. Call `refresh` to add VPCs deployed later. */
export async function openNetwork({ registry }: Pick<EmulatedAccount, 'registry'>): Promise<Network> {
  await runSteps([
    {
      namespace: SANDBOX_NAMESPACE,
      settings: ROUTER_SETTINGS,
      ip: Object.values(INTERNET).map((address) => `addr add ${address}/32 dev lo`),
    },
  ]);
  const regions = new VpcEmulator(registry);
  await regions.refresh();
  const enqueue = createSerialQueue();
  const hostBatcher = createHostBatcher(enqueue, (hosts) => regions.addHosts(hosts));
  // Close the current batch first, so that hosts added after this change are also applied after it.
  const enqueueChange: typeof enqueue = (task) => {
    hostBatcher.end();
    return enqueue(task);
  };
  return {
    addHost: hostBatcher.add,
    addLink: (name, link) => enqueueChange(() => regions.addLink(name, link)),
    associate: (macAddress, elasticAddress) => enqueueChange(() => regions.associate(macAddress, elasticAddress)),
    removeHost: (name) => enqueueChange(() => regions.removeHost(name)),
    refresh: () => enqueueChange(() => regions.refresh()),
    cut: () => enqueueChange(() => regions.setCut(true)),
    heal: () => enqueueChange(() => regions.setCut(false)),
    delay: (milliseconds) => enqueueChange(() => regions.delay(milliseconds)),
    lose: (regionOrZone) => enqueueChange(() => regions.setLost(regionOrZone, true)),
    reconnect: (regionOrZone) => enqueueChange(() => regions.setLost(regionOrZone, false)),
    isLost: (subnetId) => regions.isLost(subnetId),
    close: () => enqueueChange(() => regions.close()),
  };
}

class VpcEmulator {
  readonly #registry: ResourceRegistry;
  #networks: readonly RegionNetwork[] = [];
  readonly #relays = new Map<string, Relay & Peering>();
  /** The routes and rules last applied to each namespace, so that only differences are applied. */
  readonly #appliedRoutes = new Map<string, readonly string[]>();
  readonly #hosts = new Map<string, readonly AttachedLink[]>();
  /** The regions and Availability Zones that are disconnected. */
  readonly #lost = new Set<string>();
  // Whether all inter-region traffic is dropped.
  #isCut = false;
  #delayMs = INTER_REGION_DELAY_MS;
  // A counter that gives each router device a unique name.
  #ports = 0;

  constructor(registry: ResourceRegistry) {
    this.#registry = registry;
  }

  async refresh(): Promise<void> {
    const previousNetworks = this.#networks;
    this.#networks = readRegionNetworks(this.#registry);
    const hasRegion = (networks: readonly RegionNetwork[], region: string) =>
      networks.some((network) => network.region === region);
    await runSteps(this.#networks.filter(({ region }) => !hasRegion(previousNetworks, region)).flatMap(routerSteps));
    const obsoleteRelays = await this.#refreshRelays();
    const routeSteps = this.#networks.flatMap((network) =>
      this.#updateRoutes(routerName(network.region), routerRoutes(network, this.#relayDevices(network.region))),
    );
    await runSteps([
      ...this.#updateRoutes(SANDBOX_NAMESPACE, this.#networks.flatMap(internetRoutes)),
      ...routeSteps,
      ...this.#rules(),
    ]);
    // Close relays last. Deleting a device also deletes its routes, so the route deletions above would fail.
    await Promise.all(obsoleteRelays.map((relay) => relay.close()));
    const removedNetworks = previousNetworks.filter(({ region }) => !hasRegion(this.#networks, region));
    for (const { region } of removedNetworks) this.#appliedRoutes.delete(routerName(region));
    await runSteps(
      removedNetworks.map(({ region }) => ({
        namespace: SANDBOX_NAMESPACE,
        ip: [`link del ${region}`, `netns del ${routerName(region)}`],
      })),
    );
  }

  /** @returns an error for each rejected host, by name. All other hosts were added. */
  async addHosts(hosts: readonly NewHost[]): Promise<ReadonlyMap<string, RangeError>> {
    await this.#refreshIfUnknown(hosts.flatMap(({ links }) => links));
    const errors = new Map<string, RangeError>();
    const added: string[] = [];
    const detachments: Step[] = [];
    for (const { name, links } of hosts) {
      try {
        if (this.#hosts.has(name)) throw new RangeError(`${name} is in the network already`);
        const attached = links.map((link, index) => this.#attach(name, { ...link, index, isSetUp: true }));
        detachments.push(...this.#detachMoved(attached));
        this.#hosts.set(name, attached);
        added.push(name);
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        errors.set(name, error);
      }
    }
    const links = added.flatMap((name) => this.#hosts.get(name) ?? []);
    const hostSetupSteps = added.map((name) => {
      const routes = this.#updateHostRoutes(name).flatMap(({ ip = [] }) => ip);
      return setUpStep(name, this.#hosts.get(name) ?? [], routes);
    });
    await runSteps([...detachments, ...attachSteps(added, links), ...hostSetupSteps]);
    return errors;
  }

  async addLink(name: string, link: NetworkInterface): Promise<string> {
    const links = this.#hosts.get(name);
    if (links === undefined) throw new RangeError(`${name} is not in the network`);
    await this.#refreshIfUnknown([link]);
    const attached = this.#attach(name, { ...link, index: links.length, isSetUp: false });
    const detachments = this.#detachMoved([attached]);
    this.#hosts.set(name, [...links, attached]);
    await runSteps([...detachments, ...attachSteps([], [attached])]);
    return attached.name;
  }

  // Sets or clears an interface's Elastic IP address, and removes that address from any other interface.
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
    const remainingLinks = links.filter((link) => this.#networks.some(({ region }) => region === link.region));
    await runSteps([...detachSteps(remainingLinks), { namespace: SANDBOX_NAMESPACE, ip: [`netns del ${name}`] }]);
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

  async setLost(regionOrZone: string, isLost: boolean): Promise<void> {
    const regionsAndZones = this.#networks.flatMap(({ region, subnets }) => [
      region,
      ...subnets.map(({ zone }) => zone),
    ]);
    if (!regionsAndZones.includes(regionOrZone)) {
      throw new RangeError(`got "${regionOrZone}", allowed: ${[...new Set(regionsAndZones)].sort().join(', ')}`);
    }
    if (isLost) this.#lost.add(regionOrZone);
    else this.#lost.delete(regionOrZone);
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
  async #refreshIfUnknown(links: readonly NetworkInterface[]): Promise<void> {
    const subnets = new Set(this.#networks.flatMap((network) => network.subnets.map(({ id }) => id)));
    const groups = new Set(this.#networks.flatMap(({ groupIds }) => groupIds));
    const isKnown = ({ subnetId, securityGroupIds }: NetworkInterface) =>
      subnets.has(subnetId) && securityGroupIds.every((id) => groups.has(id));
    if (!links.every(isKnown)) await this.refresh();
  }

  // Validates an interface and assigns its device names. The caller creates the devices.
  #attach(host: string, link: NetworkInterface & { readonly index: number; readonly isSetUp: boolean }): AttachedLink {
    const { index, ...rest } = link;
    const network = this.#networks.find(({ region }) => region === link.region);
    const subnet = network?.subnets.find(({ id }) => id === link.subnetId);
    const unknownGroup = link.securityGroupIds.find((id) => !network?.groupIds.includes(id));
    if (subnet === undefined || unknownGroup !== undefined) {
      throw new RangeError(
        `${host}: no stack of ${link.region} has ${subnet === undefined ? link.subnetId : unknownGroup}`,
      );
    }
    this.#ports += 1;
    return { ...rest, host, subnet, name: `ens${FIRST_INTERFACE_NUMBER + index}`, port: `link${this.#ports}` };
  }

  /**
   * Detaches interfaces that are moving to another instance. The previous instance may have crashed without releasing
   * them.
   */
  #detachMoved(links: readonly AttachedLink[]): readonly Step[] {
    const addresses = new Set(links.map(({ address }) => address));
    const movedLinks: AttachedLink[] = [];
    for (const [name, hostLinks] of this.#hosts) {
      const keptLinks = hostLinks.filter((link) => !addresses.has(link.address));
      const movingLinks = hostLinks.filter((link) => addresses.has(link.address));
      if (movingLinks.length > 0) this.#hosts.set(name, keptLinks);
      movedLinks.push(...movingLinks);
    }
    return detachSteps(movedLinks);
  }

  /**
   * Starts a relay for each new peering connection.
   * @returns the obsolete relays, which the caller must close.
   */
  async #refreshRelays(): Promise<readonly Relay[]> {
    const peerings = readPeerings(this.#registry).filter(({ regions }) =>
      regions.every((region) => this.#networks.some((network) => network.region === region)),
    );
    const obsoleteRelays = [...this.#relays.values()].filter(
      ({ id }) => !peerings.some((peering) => peering.id === id),
    );
    for (const { id } of obsoleteRelays) this.#relays.delete(id);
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
    return obsoleteRelays;
  }

  #relayDevices(region: string): ReadonlyMap<string, string> {
    return new Map(
      [...this.#relays].flatMap(([id, { regions, devices }]) => {
        const device = devices[regions.indexOf(region)];
        return device === undefined ? [] : [[id, device] as const];
      }),
    );
  }

  // Returns the steps that replace every router's nftables ruleset.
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
