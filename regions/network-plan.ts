/**
 * Computes the fixed CIDR range of each subnet from its kind and its zone slot. The kind is the subnet's purpose, such
 * as `ring` for Cassandra. The slot is a number from 0 to 7 that is permanently assigned to an availability zone.
 */

/**
 * Each region is a /16, in which each subnet kind owns eight /24 blocks, one per zone slot. Adding a kind or a zone
 * therefore never moves an existing subnet. Never renumber or reuse a position.
 */
const SUBNET_POSITIONS = {
  public: 0,
  webhead: 1,
  keysigner: 2,
  dbwriter: 3,
  tokenserver: 4,
  ring: 5,
  logRouter: 6,
  search: 7,
  endpoint: 8,
  imageBuilder: 9,
  generator: 10,
  box: 11,
  mysql: 12,
  syncstorage: 13,
  syncdb: 14,
} as const;

export type SubnetKind = keyof typeof SUBNET_POSITIONS;

const ZONE_SLOTS = 8;
/** AWS reserves the first four addresses of a subnet, and the last one. */
const AWS_RESERVED_HOSTS = 4;
const LAST_OCTET = 255;
/** Load balancers with fixed addresses use this host number in each of their subnets, within a reserved /29. */
const BALANCER_HOST = 10;
const BALANCER_RANGE_START = 8;
const BALANCER_PREFIX_LENGTH = 29;
/** Each Cassandra subnet reserves a /28 for nodes, starting at this host number. */
const CASSANDRA_RANGE_START = 16;
const CASSANDRA_RANGE_SIZE = 16;
const CASSANDRA_PREFIX_LENGTH = 28;

/**
 * Returns the CIDR range for a kind and zone slot, for example `10.20.40.0/24`.
 * @throws RangeError unless the slot is an integer from 0 to 7.
 */
export function subnetCidr(regionCidr: string, { kind, slot }: { kind: SubnetKind; slot: number }): string {
  if (!isZoneSlot(slot)) throw new RangeError(`zone slot must be from 0 to ${ZONE_SLOTS - 1}, got ${slot}`);
  const [first, second] = regionCidr.split('.');
  return `${first}.${second}.${SUBNET_POSITIONS[kind] * ZONE_SLOTS + slot}.0/24`;
}

/** Whether a number is a valid zone slot. */
export function isZoneSlot(slot: number): boolean {
  return Number.isInteger(slot) && slot >= 0 && slot < ZONE_SLOTS;
}

/** The range that covers a kind's subnets in all zone slots, for example `10.20.40.0/21`. */
export function subnetsCidr(regionCidr: string, kind: SubnetKind): string {
  const prefix = 24 - Math.log2(ZONE_SLOTS);
  return subnetCidr(regionCidr, { kind, slot: 0 }).replace('/24', `/${prefix}`);
}

/** The load balancer's fixed address in a /24. */
export function balancerAddress(cidr: string): string {
  return cidr.replace(/\d+\/24$/, String(BALANCER_HOST));
}

/** The range of a /24 that is reserved for load balancers, for example `10.20.40.8/29`. */
export function balancersCidr(cidr: string): string {
  return cidr.replace(/\d+\/24$/, `${BALANCER_RANGE_START}/${BALANCER_PREFIX_LENGTH}`);
}

/** The range of a /24 that is reserved for Cassandra nodes, for example `10.20.40.16/28`. */
export function ringNodesCidr(cidr: string): string {
  return cidr.replace(/\d+\/24$/, `${CASSANDRA_RANGE_START}/${CASSANDRA_PREFIX_LENGTH}`);
}

/** Whether an address is in the range that is reserved for Cassandra nodes. */
export function isRingNodeAddress(address: string): boolean {
  const host = hostNumber(address);
  return host >= CASSANDRA_RANGE_START && host < CASSANDRA_RANGE_START + CASSANDRA_RANGE_SIZE;
}

/** Whether an address is in the given /24. */
export function isInSubnet(address: string, cidr: string): boolean {
  return address.slice(0, address.lastIndexOf('.')) === cidr.slice(0, cidr.lastIndexOf('.'));
}

/** Whether AWS reserves an address of a /24. */
export function isReserved(address: string): boolean {
  const host = hostNumber(address);
  return host < AWS_RESERVED_HOSTS || host === LAST_OCTET;
}

function hostNumber(address: string): number {
  return Number(address.slice(address.lastIndexOf('.') + 1));
}
