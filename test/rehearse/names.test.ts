/** Tests DNS resolution for clients in each VPC and on the internet. */

import { expect, test } from '@jest/globals';
import { answer, type Circumstances } from '../../tools/rehearse/names/answer.ts';
import { readNames } from '../../tools/rehearse/names/declared.ts';
import { EAST, edgeWorld, WEST } from './support/edge-world.ts';

const NAMES = readNames(edgeWorld());
const WELL: Circumstances = {
  nearestRegion: EAST,
  isWell: () => true,
  hasHealthyTargets: () => true,
  lostPlaces: new Set(),
};

/** Returns the record values, or undefined if the name does not exist. */
function ask(name: string, region?: string, now: Partial<Circumstances> = {}, type = 'A') {
  return answer(NAMES, { name, type }, region, { ...WELL, ...now })?.map(({ value }) => value);
}

test('a private name resolves differently in each VPC, and not at all from the internet', () => {
  expect(ask('ring-1.internal.example.org', EAST)).toEqual(['10.40.40.20']);
  expect(ask('ring-1.internal.example.org', WEST)).toEqual(['10.41.40.20']);
  expect(ask('ring-1.internal.example.org')).toBeUndefined();
});

test('a CNAME response includes the address of its target', () => {
  expect(ask('search.internal.example.org', EAST)).toEqual(['ring-1.internal.example.org', '10.40.40.20']);
});

test('an existing name without records of the queried type returns an empty result', () => {
  expect(ask('accounts.example.org', undefined, {}, 'AAAA')).toEqual([]);
  expect(ask('internal.example.org', EAST)).toEqual([]);
  expect(ask('sts.us-east-1.amazonaws.com', EAST, {}, 'AAAA')).toEqual([]);
});

test('an undeclared name does not exist', () => {
  expect(ask('deb.example.org', EAST)).toBeUndefined();
  expect(ask('other.internal.example.org', EAST)).toBeUndefined();
  expect(ask('gone-1.us-east-1.elb.amazonaws.com', EAST)).toBeUndefined();
});

test('an AWS service resolves to the VPC endpoint if there is one, and otherwise to its public address', () => {
  expect(ask('secretsmanager.us-east-1.amazonaws.com', EAST)).toEqual(['10.40.1.254']);
  expect(ask('secretsmanager.us-east-1.amazonaws.com', WEST)).toEqual(['54.0.0.1']);
  expect(ask('secretsmanager.us-east-1.amazonaws.com')).toEqual(['54.0.0.1']);
});

test('a public name resolves to the nearest region, which for an instance is its own', () => {
  expect(ask('accounts.example.org')?.[0]).toMatch(/^52\.40\./);
  expect(ask('accounts.example.org', undefined, { nearestRegion: WEST })?.[0]).toMatch(/^52\.41\./);
  expect(ask('accounts.example.org', WEST)?.[0]).toMatch(/^52\.41\./);
});

test('fails over if the health check or targets of a region fail, unless both regions fail', () => {
  expect(ask('accounts.example.org', EAST, { isWell: (id) => id !== `check-${EAST}` })?.[0]).toMatch(/^52\.41\./);
  expect(ask('accounts.example.org', EAST, { hasHealthyTargets: ({ region }) => region !== EAST })?.[0]).toMatch(
    /^52\.41\./,
  );
  expect(ask('accounts.example.org', EAST, { isWell: () => false })?.[0]).toMatch(/^52\.40\./);
  expect(ask(`${EAST}.accounts.example.org`, WEST, { isWell: () => false })?.[0]).toMatch(/^52\.40\./);
});
