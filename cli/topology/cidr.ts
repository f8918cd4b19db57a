/** Arithmetic on IPv4 CIDR blocks such as `10.20.40.0/21`. */

interface Range {
  readonly first: number;
  readonly last: number;
}

export const ANY_IPV4 = '0.0.0.0/0';

/** Whether `outer` contains all of `inner`. A bare address counts as a /32. */
export function covers(outer: string, inner: string): boolean {
  const [around, within] = [rangeOf(outer), rangeOf(inner)];
  return around.first <= within.first && within.last <= around.last;
}

/** Returns the prefix length, which route tables use for longest-prefix matching. */
export function prefixLength(cidr: string): number {
  return Number(cidr.split('/')[1] ?? 32);
}

function rangeOf(cidr: string): Range {
  const [address = ''] = cidr.split('/');
  const size = 2 ** (32 - prefixLength(cidr));
  const number = address.split('.').reduce((sum, octet) => sum * 256 + Number(octet), 0);
  if (!Number.isInteger(number) || !Number.isInteger(size))
    throw new RangeError(`got ${cidr}, allowed: an IPv4 CIDR block`);
  const first = Math.floor(number / size) * size;
  return { first, last: first + size - 1 };
}
