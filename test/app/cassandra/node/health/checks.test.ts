/** Tests each health check and its failure reason. */

import { describe, expect, test } from '@jest/globals';
import { readCassandraNodeConfig } from '../../../../../app/cassandra/node/config.ts';
import { evaluateChecks, type HealthReadings } from '../../../../../app/cassandra/node/health/checks.ts';
import type { LocalNodeState } from '../../../../../app/cassandra/node/health/node-view.ts';
import { ManagementError } from '../../../../../app/cassandra/node/management/client.ts';
import { RING_NODE } from '../settings.ts';

const CONFIG = readCassandraNodeConfig(RING_NODE);
const STATE: LocalNodeState = {
  OperationMode: 'NORMAL',
  Joined: true,
  GossipRunning: true,
  NativeTransportRunning: true,
  LocalHostId: '3e399b62-8bad-48ec-838c-3e2aec3da269',
  ReleaseVersion: '5.0.9',
  LiveNodes: ['10.20.40.20'],
  UnreachableNodes: [],
  JoiningNodes: [],
  LeavingNodes: [],
  MovingNodes: [],
};
const VOLUME = { mounted: true, usedBytes: 40, freeBytes: 60, usedPercent: 40 };
const WELL: HealthReadings = {
  cassandra: { value: STATE },
  volume: { value: VOLUME },
  drift: { value: [] },
  routing: { value: { problem: undefined } },
};

function unwell(findings: Partial<HealthReadings>, config = CONFIG) {
  return evaluateChecks({ ...WELL, ...findings }, config)
    .filter(({ well }) => !well)
    .map(({ check, why }) => `${check}: ${why}`);
}

test('a healthy node lists every check as passed', () =>
  expect(evaluateChecks(WELL, CONFIG)).toEqual([
    { check: 'the volume is mounted and takes writes', well: true },
    { check: 'the volume has room', well: true },
    { check: "the node's traffic uses its own network interface", well: true },
    { check: 'the configuration is as rendered', well: true },
    { check: 'Cassandra answers', well: true },
    { check: 'its operation mode is NORMAL', well: true },
    { check: 'it has joined the ring', well: true },
    { check: 'it gossips', well: true },
    { check: 'it takes clients', well: true },
  ]));

describe('a node is unhealthy', () => {
  test.each([
    ['while it is starting', { OperationMode: 'STARTING' }, 'its operation mode is NORMAL: it is STARTING'],
    ['after it was drained', { OperationMode: 'DRAINED' }, 'its operation mode is NORMAL: it is DRAINED'],
    ['before it has joined', { Joined: false }, 'it has joined the ring: it has not'],
    ['if gossip is off', { GossipRunning: false }, 'it gossips: gossip is off'],
    ['if native transport is off', { NativeTransportRunning: false }, 'it takes clients: native transport is off'],
  ])('%s', (_, change, said) => expect(unwell({ cassandra: { value: { ...STATE, ...change } } })).toEqual([said]));

  test('if Cassandra does not respond', () => {
    const error = new ManagementError(
      'UNREACHABLE',
      "Cassandra's JMX endpoint is not responding: connect ECONNREFUSED",
    );
    expect(unwell({ cassandra: { error } })).toEqual([
      "Cassandra answers: Cassandra's JMX endpoint is not responding: connect ECONNREFUSED",
      'its operation mode is NORMAL: not known: Cassandra does not answer',
      'it has joined the ring: not known: Cassandra does not answer',
      'it gossips: not known: Cassandra does not answer',
      'it takes clients: not known: Cassandra does not answer',
    ]);
  });

  test('if the MBeans are not registered yet, with a hint that it may be starting', () => {
    const error = new ManagementError('REFUSED', 'Cassandra refused it');
    expect(unwell({ cassandra: { error } })[0]).toBe('Cassandra answers: it may still start: Cassandra refused it');
  });

  test('if its data directory is on the root disk', () =>
    expect(unwell({ volume: { value: { ...VOLUME, mounted: false } } })).toEqual([
      "the volume is mounted and takes writes: /var/lib/cassandra is a folder of the machine's own disk",
    ]));

  test('if its volume is read-only', () =>
    expect(unwell({ volume: { error: new Error('EROFS: read-only file system') } })).toEqual([
      'the volume is mounted and takes writes: EROFS: read-only file system',
      'the volume has room: EROFS: read-only file system',
    ]));

  test('above 90% disk usage, but not at 90%', () => {
    expect(unwell({ volume: { value: { ...VOLUME, usedPercent: 90 } } })).toEqual([]);
    expect(unwell({ volume: { value: { ...VOLUME, usedPercent: 91 } } })).toEqual([
      'the volume has room: 91 percent are used, allowed: 90',
    ]);
  });

  test.each([
    ['if its routes are wrong', { value: { problem: 'ens6 has no address' } }, 'ens6 has no address'],
    ['if its routes cannot be read', { error: new Error('ip failed') }, 'ip failed'],
  ])('%s', (_, routing, reason) =>
    expect(unwell({ routing })).toEqual([`the node's traffic uses its own network interface: ${reason}`]),
  );

  test('if its configuration has drifted', () =>
    expect(unwell({ drift: { value: ['cassandra.yaml', 'logback.xml'] } })).toEqual([
      'the configuration is as rendered: changed: cassandra.yaml, logback.xml',
    ]));
});

test('a node in folder mode needs no mounted volume', () => {
  const config = readCassandraNodeConfig({ ...RING_NODE, RING_NODE_VOLUME: 'folder' });
  expect(unwell({ volume: { value: { ...VOLUME, mounted: false } } }, config)).toEqual([]);
});

test('a host without an attached interface has no routing check', () =>
  expect(evaluateChecks({ ...WELL, routing: { value: undefined } }, CONFIG).map(({ check }) => check)).not.toContain(
    "the node's traffic uses its own network interface",
  ));
