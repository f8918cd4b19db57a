/**
 * Starts the DNS and NTP servers of a rehearsal (the local emulation of AWS). The DNS server emulates Route 53 for all
 * VPCs and the internet.
 */

import { asArray, asObject } from '../../../cli/assembly.ts';
import { covers } from '../../../cli/topology/cidr.ts';
import type { Moto } from '../../moto/moto.ts';
import type { LoadBalancer } from '../load-balancers/declared.ts';
import { type EmulatedAccount, INTERNET, type LoadBalancers } from '../world.ts';
import { type DnsConfig, type DnsRecord, normalizeDnsName, readDnsConfig } from './declared.ts';
import { startHealthChecks } from './health-checks.ts';
import { startNtpServer } from './ntp.ts';
import { type ResolvedRecord, type RoutingState, resolveQuery } from './resolver.ts';
import { startNameServer } from './server.ts';

const PORT = 53;
const ZONE_SECONDS = 172_800;

export interface Dns {
  /** Reloads records, zones and health checks after stacks have been created or deleted. */
  refresh(): Promise<void>;
  /** Sets the region with the lowest latency for internet clients. */
  near(region: string): void;
  /** Removes the addresses in a failed region or zone from load balancer DNS names, as AWS does. */
  lose(place: string): void;
  bringBack(place: string): void;
  close(): Promise<void>;
}

export async function startDns(
  { moto, registry }: Pick<EmulatedAccount, 'moto' | 'registry'>,
  { balancers }: { readonly balancers: Pick<LoadBalancers, 'health'> },
): Promise<Dns> {
  const delegations = await readDelegations(moto);
  let names = readAll();
  let nearest: string | undefined;
  const lostPlaces = new Set<string>();
  const routingState: RoutingState = {
    get nearestRegion() {
      return nearest ?? names.networks[0]?.region ?? '';
    },
    isHealthy: (id) => checks.isHealthy(id),
    hasHealthyTargets: (balancer) => hasHealthyTargets(balancer, balancers),
    lostPlaces,
  };
  const resolvePublic = (name: string) =>
    resolveQuery(names, { name, type: 'A' }, undefined, routingState)?.find(({ type }) => type === 'A')?.value;
  const checks = await startHealthChecks(moto, resolvePublic);
  const server = await startNameServer(INTERNET.names, PORT, (question, clientAddress) => {
    const region = names.networks.find(({ range }) => covers(range, clientAddress))?.region;
    const found = resolveQuery(names, question, region, routingState);
    return found && shuffled(found);
  });
  const time = await startNtpServer();
  return {
    refresh: async () => {
      names = readAll();
      await checks.refresh();
    },
    near: (region) => {
      const regions = names.networks.map((network) => network.region);
      if (!regions.includes(region)) throw new RangeError(`got "${region}", allowed: ${regions.join(', ')}`);
      nearest = region;
    },
    lose: (place) => void lostPlaces.add(place),
    bringBack: (place) => void lostPlaces.delete(place),
    close: async () => {
      checks.close();
      await server.close();
      await time.close();
    },
  };

  function readAll(): DnsConfig {
    const declared = readDnsConfig(registry);
    return { ...declared, records: [...declared.records, ...delegations] };
  }
}

/** Returns the NS records of the public zones, which exist before the first deployment. */
async function readDelegations(moto: Moto): Promise<readonly DnsRecord[]> {
  const listed = await moto.call({
    service: 'route53',
    region: 'us-east-1',
    operation: 'ListHostedZones',
    parameters: {},
  });
  const zones = asArray(asObject(listed as never)['HostedZones']).map(asObject);
  const publicZones = zones.filter(({ Config: config }) => asObject(config)['PrivateZone'] !== true);
  return Promise.all(publicZones.map(({ Id: id }) => delegationOf(moto, String(id).replace('/hostedzone/', ''))));
}

/** Returns the NS record that delegates a public zone. */
async function delegationOf(moto: Moto, Id: string): Promise<DnsRecord> {
  const call = { service: 'route53', region: 'us-east-1', operation: 'GetHostedZone', parameters: { Id } };
  const { HostedZone: zone, DelegationSet: delegation } = asObject((await moto.call(call)) as never);
  return {
    zoneId: Id,
    name: normalizeDnsName(asObject(zone)['Name']),
    type: 'NS',
    seconds: ZONE_SECONDS,
    values: asArray(asObject(delegation)['NameServers']).map(String),
    alias: undefined,
    region: undefined,
    checkId: undefined,
  };
}

/** For an alias record, a load balancer is healthy if every non-empty target group has a healthy target. */
function hasHealthyTargets({ groups }: LoadBalancer, balancers: Pick<LoadBalancers, 'health'>): boolean {
  const byGroup = Map.groupBy(balancers.health(), ({ targetGroupArn }) => targetGroupArn);
  const targets = groups.flatMap(({ arn }) => {
    const own = byGroup.get(arn);
    return own === undefined ? [] : [own];
  });
  return targets.length > 0 && targets.every((own) => own.some(({ state }) => state === 'healthy'));
}

/** Shuffles the addresses as AWS does, because clients use the first one. */
function shuffled(answers: readonly ResolvedRecord[]): readonly ResolvedRecord[] {
  const cnames = answers.filter(({ type }) => type === 'CNAME');
  const others = answers.filter(({ type }) => type !== 'CNAME').map((record) => ({ record, sortKey: Math.random() }));
  return [...cnames, ...others.sort((a, b) => a.sortKey - b.sortKey).map(({ record }) => record)];
}
