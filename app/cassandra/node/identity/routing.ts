/**
 * Configures policy routing on a Cassandra instance, which has two network interfaces. The primary interface is deleted
 * with the instance. The persistent interface (`link` below) holds the node's IP address. Only Cassandra's client and
 * internode traffic may use the persistent interface.
 */

import { BlockList } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { AttachError } from '../../../host/boot/attach-error.ts';
import { command } from '../../../host/boot/command.ts';
import { type PollOptions, poll } from '../../../platform/concurrency/waiting.ts';
import type { NodeRoute } from './node-route.ts';

/** A dedicated routing table. Its rules take priority over the main table's rule at 32,766. */
const TABLE = '1000';
const PRIORITY = '1000';
/**
 * The inter-region MTU on AWS. Instances use a larger one within a VPC, and oversized packets may be dropped silently.
 * Not verified on AWS: that the second interface carries packets of this size. If repairs hang, lower it.
 */
const INTER_REGION_MTU = 8500;
/**
 * A placeholder peer for route lookups, which send no packets. Reserved by RFC 5737, so only a default route matches
 * it.
 */
const ANY_PEER = '192.0.2.1';

interface AddressConfig {
  readonly address: string;
  /** For example `10.20.40.0/26`. */
  readonly subnet: string;
  /** The VPC router, at the subnet's network address plus one. */
  readonly gateway: string;
}

const LINKS = z.array(z.object({ ifname: z.string(), address: z.string().optional() }));
const LINK_MTUS = z.array(z.object({ mtu: z.number() }));
const ADDRESSES = z.array(z.object({ addr_info: z.array(z.object({ local: z.string(), prefixlen: z.number() })) }));
const ROUTES = z.array(z.object({ dev: z.string(), prefsrc: z.string().optional() }));
/** Rules as `ip -json rule` prints them. */
const RULES = z.array(z.object({ priority: z.number() }).catchall(z.union([z.string(), z.number()])));

/**
 * Validates the address and derives the subnet's gateway.
 * @throws AttachError INTERFACE_NOT_OURS if the address is outside the subnet.
 */
export function addressInSubnet(address: string, subnet: string): AddressConfig {
  const [network = '', prefix = ''] = subnet.split('/');
  const subnetRange = new BlockList();
  subnetRange.addSubnet(network, Number(prefix));
  if (!subnetRange.check(address))
    throw new AttachError('INTERFACE_NOT_OURS', `${address} is not in its subnet ${subnet}`);
  const octets = network.split('.');
  // A network address is even, so adding one cannot overflow the last octet.
  return { address, subnet, gateway: [...octets.slice(0, 3), Number(octets[3]) + 1].join('.') };
}

/**
 * Waits until the kernel lists the interface.
 * @returns the interface name, for example ens6.
 * @throws AttachError LINK_MISSING.
 */
export async function waitForLink(macAddress: string, pollOptions: PollOptions): Promise<string> {
  const link = await poll(pollOptions, () => findLink(macAddress));
  if (link === undefined) throw new AttachError('LINK_MISSING', `no interface with ${macAddress} appeared in time`);
  return link;
}

/** @returns the name of the interface with this MAC address, if the system has one. */
export async function findLink(macAddress: string): Promise<string | undefined> {
  return LINKS.parse(await ipJson('link', 'show')).find(({ address }) => address === macAddress)?.ifname;
}

/**
 * Queries the kernel's actual routes for the node's traffic, which detects a problem regardless of its cause. Needs no
 * privileges.
 * @returns a description of the problem, or undefined.
 */
export async function findRoutingProblem({ macAddress, address, storagePort }: NodeRoute): Promise<string | undefined> {
  const link = await findLink(macAddress);
  if (link === undefined) return `no network interface has the MAC address ${macAddress}: it may have been detached`;
  const addresses = await listAddresses(link);
  if (addresses.join() !== `${address}/32`) {
    return `${link} has ${addresses.join(', ') || 'no address'}, expected only ${address}/32`;
  }
  const lookups = [
    { traffic: `traffic to port ${storagePort}`, selector: ['ipproto', 'tcp', 'dport', String(storagePort)] },
    { traffic: `traffic from ${address}`, selector: ['from', address] },
  ];
  for (const { traffic, selector } of lookups) {
    try {
      const [route] = ROUTES.parse(await ipJson('-4', 'route', 'get', ANY_PEER, ...selector));
      // `ip route get` omits `prefsrc` if the query specifies a source address.
      const source = route?.prefsrc ?? address;
      if (route?.dev === link && source === address) continue;
      return `${traffic} leaves by ${route?.dev} from ${source}, expected ${link} and ${address}: see "ip rule" and "ip route show table ${TABLE}"`;
    } catch (error) {
      if (!(error instanceof AttachError)) throw error;
      return `${traffic} has no route: ${error.message}`;
    }
  }
  return undefined;
}

/**
 * Assigns the IP address and adds its routes. Correct entries are left alone, so connections survive.
 * The main routing table is not changed. Both interfaces are in the same subnet, so a route there could send the
 * primary interface's traffic through the persistent interface. AWS would drop those packets because of their source
 * address.
 * @throws AttachError COMMAND_FAILED.
 */
export async function ensureRouted(
  link: string,
  { address, subnet, gateway }: AddressConfig,
  { storagePort }: { readonly storagePort: number },
): Promise<void> {
  await ensureAddress(link, address);
  await ip('link', 'set', 'dev', link, 'up');
  await ip('route', 'replace', subnet, 'dev', link, 'scope', 'link', 'src', address, 'table', TABLE);
  const [linkInfo] = LINK_MTUS.parse(await ipJson('link', 'show', 'dev', link));
  const mtu = Math.min(linkInfo?.mtu ?? INTER_REGION_MTU, INTER_REGION_MTU);
  const defaultRoute = ['default', 'via', gateway, 'dev', link, 'src', address, 'mtu', String(mtu)];
  await ip('route', 'replace', ...defaultRoute, 'table', TABLE);
  // Add the rules last, once their routes exist.
  await ensureRules(address, storagePort);
}

/**
 * Assigns the address as a /32, because a shorter prefix makes the kernel add a subnet route to the main table. Removes
 * other addresses, such as one from DHCP, for the same reason.
 */
async function ensureAddress(link: string, address: string): Promise<void> {
  const existing = await listAddresses(link);
  const expectedCidr = `${address}/32`;
  // Added first, so that Cassandra can bind to the address at any moment.
  if (!existing.includes(expectedCidr)) await ip('address', 'add', expectedCidr, 'dev', link);
  // In reverse order, because deleting a subnet's primary address also deletes the later ones.
  for (const extraCidr of existing.filter((cidr) => cidr !== expectedCidr).reverse())
    await ip('address', 'delete', extraCidr, 'dev', link);
}

/** @returns the IPv4 addresses of an interface, with their prefix lengths. */
async function listAddresses(link: string): Promise<readonly string[]> {
  const [linkInfo] = ADDRESSES.parse(await ipJson('-4', 'address', 'show', 'dev', link));
  return (linkInfo?.addr_info ?? []).map(({ local, prefixlen }) => `${local}/${prefixlen}`);
}

/**
 * Adds two rules: one for traffic from the node's IP address, and one for outgoing internode connections. Cassandra
 * does not bind those connections to a source address. Without the second rule, they would use the primary interface's
 * address, which peers reject because it is not in the node's certificate.
 */
async function ensureRules(address: string, storagePort: number): Promise<void> {
  // `match` holds the arguments of `ip rule add`, and `shown` is how `ip rule show` lists the rule.
  const rules = [
    { match: ['from', address], shown: { src: address } },
    {
      match: ['ipproto', 'tcp', 'dport', String(storagePort)],
      shown: { src: 'all', ipproto: 'tcp', dport: storagePort },
    },
  ];
  const existing = RULES.parse(await ipJson('-4', 'rule', 'show', 'priority', PRIORITY));
  const expectedListing = rules.map(({ shown }) => ({ priority: Number(PRIORITY), ...shown, table: TABLE }));
  if (isDeepStrictEqual(new Set(existing), new Set(expectedListing))) return;
  // Rules cannot be replaced, and adding a duplicate fails.
  for (const _ of existing) await ip('-4', 'rule', 'delete', 'priority', PRIORITY);
  for (const { match } of rules) await ip('-4', 'rule', 'add', ...match, 'lookup', TABLE, 'priority', PRIORITY);
}

async function ip(...parameters: readonly string[]): Promise<string> {
  return command('ip', parameters);
}

/** @returns the parsed output; `ip` may print nothing for an empty list. */
async function ipJson(...parameters: readonly string[]): Promise<unknown> {
  return JSON.parse((await ip('-json', ...parameters)) || '[]');
}
