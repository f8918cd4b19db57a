/** Tests DNS resolution for clients in each VPC and on the internet. */

import { expect, test } from '@jest/globals';
import { readDnsConfig } from '../../../tools/rehearse/dns/declared.ts';
import { type RoutingState, resolveQuery } from '../../../tools/rehearse/dns/resolver.ts';
import { EAST, edgeRegistry, WEST } from './support/edge-fixtures.ts';

const NAMES = readDnsConfig(edgeRegistry());
const ALL_HEALTHY: RoutingState = {
  nearestRegion: EAST,
  isHealthy: () => true,
  hasHealthyTargets: () => true,
  lostPlaces: new Set(),
};

/** Returns the record values, or undefined if the name does not exist. */
function lookup(name: string, region?: string, overrides: Partial<RoutingState> = {}, type = 'A') {
  return resolveQuery(NAMES, { name, type }, region, { ...ALL_HEALTHY, ...overrides })?.map(({ value }) => value);
}

test('a private name resolves differently in each VPC, and not at all from the internet', () => {
  expect(lookup('ring-1.internal.example.org', EAST)).toEqual(['10.40.40.20']);
  expect(lookup('ring-1.internal.example.org', WEST)).toEqual(['10.41.40.20']);
  expect(lookup('ring-1.internal.example.org')).toBeUndefined();
});

test('a CNAME response includes the address of its target', () => {
  expect(lookup('search.internal.example.org', EAST)).toEqual(['ring-1.internal.example.org', '10.40.40.20']);
});

test('an existing name without records of the queried type returns an empty result', () => {
  expect(lookup('accounts.example.org', undefined, {}, 'AAAA')).toEqual([]);
  expect(lookup('internal.example.org', EAST)).toEqual([]);
  expect(lookup('sts.us-east-1.amazonaws.com', EAST, {}, 'AAAA')).toEqual([]);
});

test('an undeclared name does not exist', () => {
  expect(lookup('deb.example.org', EAST)).toBeUndefined();
  expect(lookup('other.internal.example.org', EAST)).toBeUndefined();
  expect(lookup('gone-1.us-east-1.elb.amazonaws.com', EAST)).toBeUndefined();
});

test('an AWS service resolves to the VPC endpoint if there is one, and otherwise to its public address', () => {
  expect(lookup('secretsmanager.us-east-1.amazonaws.com', EAST)).toEqual(['10.40.1.254']);
  expect(lookup('secretsmanager.us-east-1.amazonaws.com', WEST)).toEqual(['54.0.0.1']);
  expect(lookup('secretsmanager.us-east-1.amazonaws.com')).toEqual(['54.0.0.1']);
});

test('a public name resolves to the nearest region, which for an instance is its own', () => {
  expect(lookup('accounts.example.org')?.[0]).toMatch(/^52\.40\./);
  expect(lookup('accounts.example.org', undefined, { nearestRegion: WEST })?.[0]).toMatch(/^52\.41\./);
  expect(lookup('accounts.example.org', WEST)?.[0]).toMatch(/^52\.41\./);
});

test('fails over if the health check or targets of a region fail, unless both regions fail', () => {
  expect(lookup('accounts.example.org', EAST, { isHealthy: (id) => id !== `check-${EAST}` })?.[0]).toMatch(/^52\.41\./);
  expect(lookup('accounts.example.org', EAST, { hasHealthyTargets: ({ region }) => region !== EAST })?.[0]).toMatch(
    /^52\.41\./,
  );
  expect(lookup('accounts.example.org', EAST, { isHealthy: () => false })?.[0]).toMatch(/^52\.40\./);
  expect(lookup(`${EAST}.accounts.example.org`, WEST, { isHealthy: () => false })?.[0]).toMatch(/^52\.40\./);
});

test('an alias of failover records leads to the secondary only while the primary alone is unhealthy', () => {
  const pair = NAMES.records
    .filter(({ name, type }) => name === 'accounts.example.org' && type === 'A')
    .map((record) => ({ ...record, region: undefined, failover: record.region === WEST ? 'PRIMARY' : 'SECONDARY' }));
  const alias = { name: 'accounts.example.org', needsTargets: false };
  const simple = pair
    .slice(0, 1)
    .map((record) => ({ ...record, name: 'node.example.org', failover: undefined, alias }));
  const networkWith = (isHealthy: RoutingState['isHealthy']) => {
    const config = { ...NAMES, records: [...pair, ...simple] };
    const records = resolveQuery(config, { name: 'node.example.org', type: 'A' }, EAST, { ...ALL_HEALTHY, isHealthy });
    return [...new Set(records?.map(({ value }) => value.slice(0, 5)))];
  };
  expect(networkWith(() => true)).toEqual(['52.41']);
  expect(networkWith((id) => id !== `check-${WEST}`)).toEqual(['52.40']);
  expect(networkWith(() => false)).toEqual(['52.41']);
});
