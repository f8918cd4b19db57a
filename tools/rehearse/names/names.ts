/** Starts the rehearsal's DNS server, which emulates Route 53 for all VPCs and the internet, and its NTP server. */

import { items, members } from '../../../operator/assembly.ts';
import type { Moto } from '../../moto/moto.ts';
import { covers } from '../../topology/cidr.ts';
import type { Balancer } from '../balancers/declared.ts';
import { type Balancers, INTERNET, type World } from '../world.ts';
import { type Answer, answer, type Circumstances } from './answer.ts';
import { type DeclaredNames, type NameRecord, plainName, readNames } from './declared.ts';
import { startHealthChecks } from './health-checks.ts';
import { startNameServer } from './server.ts';
import { openTime } from './time.ts';

const PORT = 53;
const ZONE_SECONDS = 172_800;

export interface Names {
  /** Reloads records, zones and health checks after stacks have been created or deleted. */
  refresh(): Promise<void>;
  /** Sets the region with the lowest latency for internet clients. */
  near(region: string): void;
  /** Removes the addresses in a failed region or zone from load balancer DNS names, as AWS does. */
  lose(place: string): void;
  bringBack(place: string): void;
  close(): Promise<void>;
}

export async function openNames(
  { moto, registry }: Pick<World, 'moto' | 'registry'>,
  { balancers }: { readonly balancers: Pick<Balancers, 'health'> },
): Promise<Names> {
  const delegations = await readDelegations(moto);
  let names = readAll();
  let nearest: string | undefined;
  const lostPlaces = new Set<string>();
  const now: Circumstances = {
    get nearestRegion() {
      return nearest ?? names.networks[0]?.region ?? '';
    },
    isWell: (id) => checks.isWell(id),
    hasHealthyTargets: (balancer) => hasHealthyTargets(balancer, balancers),
    lostPlaces,
  };
  const inInternet = (name: string) =>
    answer(names, { name, type: 'A' }, undefined, now)?.find(({ type }) => type === 'A')?.value;
  const checks = await startHealthChecks(moto, inInternet);
  const server = await startNameServer(INTERNET.names, PORT, (question, asker) => {
    const region = names.networks.find(({ range }) => covers(range, asker))?.region;
    const found = answer(names, question, region, now);
    return found && shuffled(found);
  });
  const time = await openTime();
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

  function readAll(): DeclaredNames {
    const declared = readNames(registry);
    return { ...declared, records: [...declared.records, ...delegations] };
  }
}

/** Returns the NS records of the public zones, which exist before the first deployment. */
async function readDelegations(moto: Moto): Promise<readonly NameRecord[]> {
  const listed = await moto.call({
    service: 'route53',
    region: 'us-east-1',
    operation: 'ListHostedZones',
    parameters: {},
  });
  const zones = items(members(listed as never)['HostedZones']).map(members);
  const open = zones.filter(({ Config: config }) => members(config)['PrivateZone'] !== true);
  return Promise.all(open.map(({ Id: id }) => delegationOf(moto, String(id).replace('/hostedzone/', ''))));
}

/** Returns the NS record that delegates a public zone. */
async function delegationOf(moto: Moto, Id: string): Promise<NameRecord> {
  const call = { service: 'route53', region: 'us-east-1', operation: 'GetHostedZone', parameters: { Id } };
  const { HostedZone: zone, DelegationSet: delegation } = members((await moto.call(call)) as never);
  return {
    zoneId: Id,
    name: plainName(members(zone)['Name']),
    type: 'NS',
    seconds: ZONE_SECONDS,
    values: items(members(delegation)['NameServers']).map(String),
    alias: undefined,
    region: undefined,
    checkId: undefined,
  };
}

/** For an alias record, a load balancer is healthy if every non-empty target group has a healthy target. */
function hasHealthyTargets({ groups }: Balancer, balancers: Pick<Balancers, 'health'>): boolean {
  const byGroup = Map.groupBy(balancers.health(), ({ targetGroupArn }) => targetGroupArn);
  const targets = groups.flatMap(({ arn }) => {
    const own = byGroup.get(arn);
    return own === undefined ? [] : [own];
  });
  return targets.length > 0 && targets.every((own) => own.some(({ state }) => state === 'healthy'));
}

/** Shuffles the addresses as AWS does, because clients use the first one. */
function shuffled(answers: readonly Answer[]): readonly Answer[] {
  const links = answers.filter(({ type }) => type === 'CNAME');
  const others = answers.filter(({ type }) => type !== 'CNAME').map((one) => ({ one, place: Math.random() }));
  return [...links, ...others.sort((one, other) => one.place - other.place).map(({ one }) => one)];
}
