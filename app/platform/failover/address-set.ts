/**
 * Tracks the IP addresses of a host name for the failover connection pool, and chooses an address for each request. The
 * set follows DNS. A failing address is dropped (marked unhealthy), and is restored when a health probe succeeds.
 */

import { isIP } from 'node:net';
import { Address, type AddressOptions } from './address.ts';

export interface AddressEvent {
  readonly address: string;
  readonly state: 'dropped' | 'restored';
  readonly error?: Error;
}

interface AddressSetOptions extends Omit<AddressOptions, 'onProbed'> {
  readonly hostname: string;
  readonly resolve: (hostname: string) => Promise<readonly string[]>;
  readonly probeIntervalMs: number;
  readonly onEvent: (event: AddressEvent) => void;
  /** Called when an address is dropped or disappears from DNS. */
  readonly onLost: (address: Address) => void;
  /** Called after each probe or DNS lookup, because `choose` may then return a different result. */
  readonly onChange: () => void;
  /** Called when a DNS lookup fails and no address is known yet. */
  readonly onUnresolved: (error: Error) => void;
}

export interface AddressSet {
  /**
   * Returns the healthy address with the fewest requests in flight. If none is healthy, returns the address that
   * responded most recently.
   * @param needsRecentResponse if several addresses are healthy, considers only those that have responded recently.
   * @returns undefined if the request must wait for `onChange`, or if all addresses are excluded.
   */
  choose(excluded: readonly Address[], needsRecentResponse: boolean): Address | undefined;
  hasOther(excluded: readonly Address[]): boolean;
  hasHealthy(excluded: readonly Address[]): boolean;
  /** Probes an address that may have failed. */
  suspect(address: Address): void;
  drop(address: Address, error: Error): void;
  close(): Promise<void>;
}

/** The maximum number of addresses to track. A load balancer's DNS name has at most eight. */
const ADDRESSES_MAX = 16;
const PROBE_INTERVALS_PER_LOOKUP = 5;

export function createAddressSet(options: AddressSetOptions): AddressSet {
  const { hostname, resolve, probeIntervalMs, onEvent, onLost, onChange, onUnresolved } = options;
  const addressOptions: AddressOptions = {
    ...options,
    onProbed: (address, error) => {
      if (error !== undefined) drop(address, error);
      else if (!address.isHealthy) {
        address.isHealthy = true;
        onEvent({ address: address.ip, state: 'restored' });
      }
      onChange();
    },
  };
  let addresses: readonly Address[] = isIP(hostname) === 0 ? [] : [new Address(hostname, addressOptions)];
  let roundRobinIndex = 0;
  let isResolving = false;
  let isClosed = false;
  let timer: NodeJS.Timeout | undefined;
  let elapsedIntervals = 0;

  /** Whether requests can go to another address instead. A sole address is never probed or dropped. */
  const hasAlternative = (address: Address) => addresses.length > 1 && addresses.includes(address);

  const drop = (address: Address, error: Error) => {
    if (!address.isHealthy || !hasAlternative(address)) return;
    address.isHealthy = false;
    address.closeConnections();
    onEvent({ address: address.ip, state: 'dropped', error });
    onLost(address);
    void lookUp();
  };

  const replaceAddresses = (ips: readonly string[]) => {
    const previous = addresses;
    addresses = ips.map((ip) => previous.find((existing) => existing.ip === ip) ?? new Address(ip, addressOptions));
    for (const address of previous.filter((existing) => !addresses.includes(existing))) {
      address.closeConnections();
      onLost(address);
    }
  };

  const lookUp = async () => {
    if (isResolving || isClosed) return;
    isResolving = true;
    timer ??= setInterval(maintain, probeIntervalMs).unref();
    try {
      const ips = [...new Set(await resolve(hostname))].sort().slice(0, ADDRESSES_MAX);
      if (ips.length === 0) throw new Error(`${hostname} has no address`);
      if (!isClosed) replaceAddresses(ips);
    } catch (error) {
      // Keep using the known addresses, because an Availability Zone outage may also take down the DNS resolver.
      if (addresses.length === 0) onUnresolved(error as Error);
    }
    isResolving = false;
    onChange();
  };

  const maintain = () => {
    for (const address of addresses) if (!address.isHealthy) address.probe();
    elapsedIntervals += 1;
    if (elapsedIntervals % PROBE_INTERVALS_PER_LOOKUP === 0) void lookUp();
  };

  const choose: AddressSet['choose'] = (excluded, needsRecentResponse) => {
    if (addresses.length === 0) void lookUp();
    const allowed = excluded.length === 0 ? addresses : addresses.filter((address) => !excluded.includes(address));
    if (allowed.length <= 1) return allowed[0];
    const healthy = allowed.filter(({ isHealthy }) => isHealthy);
    if (healthy.length === 0) return allowed.reduce((a, b) => (b.respondedAt > a.respondedAt ? b : a));
    return leastBusy(needsRecentResponse && healthy.length > 1 ? recentlyResponsive(healthy) : healthy);
  };

  /** Returns the addresses that have responded recently, and starts a probe of each other address. */
  const recentlyResponsive = (candidates: readonly Address[]) => {
    const since = performance.now() - probeIntervalMs;
    for (const address of candidates) if (address.respondedAt < since) address.probe();
    return candidates.filter(({ respondedAt }) => respondedAt >= since);
  };

  /**
   * Returns the address with the lowest load, breaking ties round-robin. An address that is being probed ranks last.
   */
  const leastBusy = (candidates: readonly Address[]) => {
    const loadOf = ({ inFlight, isProbing }: Address) => inFlight + (isProbing ? options.connections : 0);
    roundRobinIndex += 1;
    let best: Address | undefined;
    for (let offset = 0; offset < candidates.length; offset += 1) {
      const candidate = candidates[(roundRobinIndex + offset) % candidates.length] as Address;
      if (best === undefined || loadOf(candidate) < loadOf(best)) best = candidate;
    }
    return best;
  };

  return {
    choose,
    hasOther: (excluded) => addresses.some((address) => !excluded.includes(address)),
    hasHealthy: (excluded) => addresses.some((address) => address.isHealthy && !excluded.includes(address)),
    suspect: (address) => {
      if (address.isHealthy && hasAlternative(address)) address.probe();
    },
    drop,
    close: async () => {
      isClosed = true;
      clearInterval(timer);
      const pools = addresses.map((address) => address.closeConnections());
      addresses = [];
      await Promise.all(pools.map((pool) => pool.destroy()));
    },
  };
}
