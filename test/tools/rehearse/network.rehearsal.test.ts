/** Tests loadtest's emulated VPCs in a sandbox, with a stub host for each instance and load balancer. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { accountAndRegionOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { synthesizeWorkingTree } from '../../../cli/topology/synthesize-now.ts';
import { MOTO_START_TIMEOUT_MS, startMoto } from '../../../tools/moto/moto.ts';
import { deploy } from '../../../tools/trial/deploy.ts';
import { prepareAccount } from '../../../tools/trial/try-deploy.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { writeRegistry } from './network/registry-file.ts';
import { runInSandbox } from './support/run-in-sandbox.ts';
import { CHECKS_THRESHOLDS } from './support/thresholds.ts';

const SANDBOX_TIMEOUT_MS = 240_000;

let folder: string;
let natAddress: unknown;
let found: Readonly<Record<string, unknown>>;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'picl-idp-room-'));
  const stacks = stacksOf(synthesizeWorkingTree(), 'loadtest');
  const moto = await startMoto({ accountId: accountAndRegionOf(stacks).account, managedPolicies: true });
  try {
    await prepareAccount(moto, stacks, [fixtureEnvironment('loadtest').publicZone]);
    const { registry } = await deploy(stacks, moto);
    natAddress = registry.ofType('AWS::EC2::EIP').find(({ stack }) => stack.region === 'us-east-1')?.attributes[
      'PublicIp'
    ];
    writeRegistry(join(folder, 'registry.json'), registry);
  } finally {
    await moto.stop();
  }
  found = (await runInSandbox(['test/tools/rehearse/network/sandbox.ts'], {
    folder,
    timeoutMs: SANDBOX_TIMEOUT_MS,
  })) as typeof found;
}, MOTO_START_TIMEOUT_MS + SANDBOX_TIMEOUT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('allows exactly the flows in the flow matrix', () =>
  expect(found['flows']).toEqual({ areMeant: true, areForbidden: true, wrong: [] }));

test("instances are seen at their NAT gateway's Elastic IP address, also by the load balancers of their own region", () =>
  expect(found['seenAs']).toMatchObject({ byTheInternet: natAddress, byTheOwnRegionsBalancer: natAddress }));

test("the metadata and DNS services see an instance's private address", () =>
  expect(found['seenAs']).toMatchObject({ byMetadata: '10.40.16.4', byNames: ['10.40.16.4', '10.40.16.4'] }));

test('a subnet without a NAT gateway cannot reach the internet, and the internet cannot reach private addresses', () =>
  expect(found['seenAs']).toMatchObject({ withoutAWayOut: 'silent', fromTheInternetAtAPrivateAddress: 'silent' }));

test('drops packets with a spoofed source address', () => expect(found['spoofed']).toBe('silent'));

test('delays inter-region packets in both directions', () => {
  // Load can only lengthen the injected delay.
  expect(found['roundTripMs']).toBeGreaterThanOrEqual(200);
  if (CHECKS_THRESHOLDS) expect(found['roundTripMs']).toBeLessThan(300);
});

test('a partition stalls open inter-region connections, which resume when it heals', () => {
  expect(found['cut']).toEqual({ open: 'silent', next: 'silent', within: '10.40.40.4' });
  expect(found['healed']).toEqual({ open: true, next: '10.40.40.4' });
});

test('a zone outage takes down its NAT gateway, while load balancers keep serving in other zones', () => {
  expect(found['lostZone']).toEqual({
    balancer: ['silent', '54.0.0.10'],
    fromBalancer: '10.40.1.4',
    names: '10.40.9.4',
    wayOutOfOtherZones: 'silent',
  });
  expect(found['zoneIsBack']).toBe('54.0.0.10');
});

test('a failed region is unreachable until it is restored', () =>
  expect(found['region']).toEqual({ lost: 'silent', back: '10.40.40.4' }));

test('an interface keeps its address when it moves to another instance', () =>
  expect(found['moved']).toEqual({ name: 'ens6', seenAs: '10.40.40.4' }));

test('a removed host is unreachable until it is added again', () => {
  expect(found['removed']).toBe('silent');
  expect(found['added']).toBe('10.40.40.4');
});

test('a VPC keeps working after the other region is deleted', () =>
  expect(found['withoutTheOtherRegion']).toBe('10.40.40.4'));
