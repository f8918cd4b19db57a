/** Tests parsing of gossip state, recorded from Cassandra 5.0.9. */

import { expect, test } from '@jest/globals';
import {
  gossipRequest,
  type LocalNodeState,
  nodeStates,
  schemaVersions,
} from '../../../../../app/cassandra/node/health/node-view.ts';

/** One node as `AllEndpointStates` shows it. */
function shown(
  address: string,
  { schema, status, dataCentre }: { schema: string; status: string; dataCentre: string },
) {
  return [
    `${address}/${address}`,
    '  generation:1795574024',
    '  heartbeat:1377',
    `  STATUS:28:${status}`,
    '  LOAD:1333:117102.0',
    `  SCHEMA:22:${schema}`,
    `  DC:12:${dataCentre}`,
    '  RACK:14:r1',
    '  RELEASE_VERSION:5:5.0.9',
    `  INTERNAL_IP:10:${address}`,
    '  NET_VERSION:1:12',
    '  HOST_ID:2:3e399b62-8bad-48ec-838c-3e2aec3da269',
    '  RPC_READY:30:true',
    `  STATUS_WITH_PORT:27:${status}`,
    '  TOKENS:26:<hidden>',
    '',
  ].join('\n');
}

const OLD = 'd03783d7-b468-3c1a-82f1-8e30b2edde8b';
const NEW = '2207c2a9-f598-3971-986b-2926e09e239d';
const { AllEndpointStates: GOSSIPED } = gossipRequest.resultSchema.parse({
  AllEndpointStates:
    shown('10.20.40.20', { schema: NEW, status: 'NORMAL,0', dataCentre: 'us-east-1' }) +
    shown('10.20.41.20', { schema: NEW, status: 'NORMAL,1', dataCentre: 'us-east-1' }) +
    shown('10.21.40.20', { schema: OLD, status: 'LEAVING,2', dataCentre: 'us-west-2' }) +
    shown('10.21.41.20', { schema: OLD, status: 'shutdown,true', dataCentre: 'us-west-2' }) +
    shown('10.21.42.20', { schema: OLD, status: 'LEFT,4,1795999999', dataCentre: 'us-west-2' }),
});
const OWN: LocalNodeState = {
  OperationMode: 'NORMAL',
  Joined: true,
  GossipRunning: true,
  NativeTransportRunning: true,
  LocalHostId: '3e399b62-8bad-48ec-838c-3e2aec3da269',
  ReleaseVersion: '5.0.9',
  LiveNodes: ['10.20.40.20', '10.20.41.20', '10.21.40.20', '10.22.40.20'],
  // Cassandra also lists removed nodes as unreachable.
  UnreachableNodes: ['10.21.41.20', '10.21.42.20'],
  JoiningNodes: ['10.22.40.20'],
  LeavingNodes: ['10.21.40.20'],
  MovingNodes: [],
};

test('groups node states by data center, and omits removed nodes', () =>
  expect(nodeStates(OWN, GOSSIPED)).toEqual({
    'us-east-1': { '10.20.40.20': 'UN', '10.20.41.20': 'UN' },
    'us-west-2': { '10.21.40.20': 'UL', '10.21.41.20': 'DN' },
    unknown: { '10.22.40.20': 'UJ' },
  }));

test('groups live nodes by schema version, using "unknown" if none was gossiped', () =>
  expect(schemaVersions(OWN, GOSSIPED)).toEqual({
    [NEW]: ['10.20.40.20', '10.20.41.20'],
    [OLD]: ['10.21.40.20'],
    unknown: ['10.22.40.20'],
  }));
