/**
 * Tests loadtest's emulated load balancers and DNS in a sandbox, with clients sending requests while targets change.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { fetchOpenSearch } from '../../../tools/opensearch/server.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { runInSandbox } from './support/run-in-sandbox.ts';

/** The run takes about two minutes on an idle host, plus the first download of OpenSearch. */
const SANDBOX_TIMEOUT_MS = 500_000;

let folder: string;
let found: Readonly<Record<string, unknown>>;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'picl-idp-room-'));
  // Synthesize and download first, because the sandbox reads the results and cannot reach Maven.
  sharedStacks();
  await fetchOpenSearch();
  found = (await runInSandbox(['test/tools/rehearse/support/edge-sandbox.ts'], {
    folder,
    timeoutMs: SANDBOX_TIMEOUT_MS,
  })) as typeof found;
}, SANDBOX_TIMEOUT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('a client that trusts the CA reaches every webhead through the public name', () => {
  expect(found['statuses']).toEqual([200]);
  expect(found['names']).toEqual(['webhead-1.us-east-1', 'webhead-2.us-east-1']);
});

test('appends the client address to X-Forwarded-For and drops invalid headers', () => {
  expect(found['headers']).toMatchObject({
    'x-forwarded-for': '192.0.2.1, 54.0.0.10',
    'x-forwarded-proto': 'https',
    'x-forwarded-port': '443',
    'x-amzn-trace-id': expect.stringMatching(/^Root=1-[0-9a-f]{8}-[0-9a-f]{24}$/),
  });
  expect(found['headers']).not.toHaveProperty('an_odd_name');
});

test('requests of different clients share the connections to the targets', () => {
  // The 20 concurrent requests before these 50 opened at most 20.
  expect(found['targetConnections']).toBeLessThanOrEqual(20);
});

test.each(['a', 'b'])('the loss of zone %s breaks no connection to a target in another zone', (zone) => {
  expect(found[`withoutZone-${zone}`]).toEqual([200]);
});

test('a private name resolves only in its own VPC', () => {
  expect(found['private']).toEqual({ 'us-east-1': '10.40.40.20', 'us-west-2': 'ENOTFOUND', internet: 'ENOTFOUND' });
});

test('instances can query the time service', () => {
  expect(Math.abs(Number(found['secondsOff']))).toBeLessThanOrEqual(1);
});

test('deregistering a target from one group stops that traffic without failing any request', () => {
  const { from, without } = found['heartbeats'] as { from: readonly string[]; without: string };
  expect(from).toEqual([without === 'webhead-1.us-east-1' ? 'webhead-2.us-east-1' : 'webhead-1.us-east-1']);
  expect(found['failedWhileRefreshed']).toBe(0);
});

test('changing a listener loses no requests, including those in flight', () => {
  expect(found['closed']).toBe(418);
  expect(found['failedWhileChanged']).toBe(0);
  expect(found['waited']).toBe(200);
});

test('a log router can reach the OpenSearch domain by name, but a webhead cannot', () => {
  const { router, webhead } = found['search'] as { router: string; webhead: string };
  expect(JSON.parse(router)).toMatchObject({ version: { distribution: 'opensearch' } });
  expect(webhead).toBe('');
});

test('requests to a killed target fail only until its health checks fail', () => {
  expect(found['inFlight']).toEqual([200, 502]);
  expect(found['failedUntilNoticed']).toBe(true);
  expect(found['failedAfterwards']).toBe(0);
});

test('the public name fails over when a region has no healthy targets, and fails back', () => {
  expect(found['failover']).toEqual(['us-east-1', 'us-west-2', expect.stringMatching(/us-west-2$/)]);
  expect(found['nearOther']).toBe('us-west-2');
});
