/** Tests in network namespaces that only Cassandra's traffic uses the node's interface. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { addressInSubnet } from '../../../../../app/cassandra/node/identity/routing.ts';
import {
  createTwoInterfaces,
  MACHINE_ADDRESS,
  NODE_ADDRESS,
  NODE_MAC,
  PEER_ADDRESS,
  SUBNET,
  type TwoInterfaces,
} from './two-interfaces.ts';

const NAMESPACES_MS_MAX = 60_000;
const STORAGE_PORT = 7000;
/** Network namespaces require root. CI runs as root, so it does not skip these tests. */
const isRoot = process.getuid?.() === 0 || process.env['CI'] === 'true';
if (!isRoot) process.stderr.write('NOT PROVEN: only root can route; run this file of tests as root\n');

describe('addressInSubnet', () => {
  test('uses the network address plus one as the gateway', () =>
    expect(addressInSubnet('10.20.40.148', '10.20.40.128/26')).toEqual({
      address: '10.20.40.148',
      subnet: '10.20.40.128/26',
      gateway: '10.20.40.129',
    }));

  test('rejects an address outside the subnet', () =>
    expect(() => addressInSubnet('10.20.40.20', '10.20.40.128/26')).toThrow(
      '10.20.40.20 is not in its subnet 10.20.40.128/26',
    ));
});

(isRoot ? describe : describe.skip)('an instance with two interfaces in one subnet', () => {
  let network: TwoInterfaces;
  beforeEach(() => {
    network = createTwoInterfaces(`picl-idp-test-${process.pid}`);
  });
  afterEach(() => network?.remove());

  const route = () =>
    network.onMachine(process.execPath, 'test/app/cassandra/node/identity/route.ts', NODE_ADDRESS, SUBNET, NODE_MAC);
  const show = (...what: readonly string[]) => network.onMachine('ip', '-4', ...what);

  test(
    "uses the node's address for peers and clients, and its primary address otherwise",
    async () => {
      expect(await network.seenByPeer(STORAGE_PORT)).toBe(MACHINE_ADDRESS);
      expect(await network.seenByPeer(9042, NODE_ADDRESS)).toBe('EADDRNOTAVAIL');
      route();
      expect(await network.seenByPeer(STORAGE_PORT)).toBe(NODE_ADDRESS);
      expect(await network.seenByPeer(9042, NODE_ADDRESS)).toBe(NODE_ADDRESS);
      expect(await network.seenByPeer(443)).toBe(MACHINE_ADDRESS);
      expect(await network.seenByMachine(NODE_ADDRESS)).toBe(PEER_ADDRESS);
      expect(await network.seenByMachine(MACHINE_ADDRESS)).toBe(PEER_ADDRESS);
    },
    NAMESPACES_MS_MAX,
  );

  test(
    'has no duplicate rules after repeated runs',
    () => {
      route();
      const once = [show('rule'), show('route', 'show', 'table', 'all'), show('address')];
      route();
      expect([show('rule'), show('route', 'show', 'table', 'all'), show('address')]).toEqual(once);
      expect(once[0]?.split('\n').filter((line) => line.startsWith('1000:'))).toEqual([
        `1000:\tfrom ${NODE_ADDRESS} lookup 1000`,
        '1000:\tfrom all ipproto tcp dport 7000 lookup 1000',
      ]);
    },
    NAMESPACES_MS_MAX,
  );

  test.each([
    [9001, 8500],
    [1500, 1500],
  ])(
    'with an interface MTU of %i uses an inter-region MTU of %i',
    (ofLink, ofRoute) => {
      network.onMachine('ip', 'link', 'set', 'dev', 'second', 'mtu', String(ofLink));
      route();
      expect(show('route', 'get', PEER_ADDRESS, 'from', NODE_ADDRESS)).toContain(` mtu ${ofRoute} `);
    },
    NAMESPACES_MS_MAX,
  );

  test(
    "reverts another program's changes to the second interface",
    async () => {
      show('address', 'add', `${NODE_ADDRESS}/26`, 'dev', 'second');
      show('address', 'add', '10.20.40.21/26', 'dev', 'second');
      show('link', 'set', 'second', 'up');
      show('rule', 'add', 'from', '10.20.40.21', 'lookup', '1000', 'priority', '1000');
      route();
      expect(show('route', 'show')).toBe(
        `default via 10.20.40.1 dev first \n${SUBNET} dev first proto kernel scope link src ${MACHINE_ADDRESS} \n`,
      );
      expect(show('rule', 'show', 'priority', '1000')).not.toContain('10.20.40.21');
      expect(await network.seenByPeer(STORAGE_PORT)).toBe(NODE_ADDRESS);
    },
    NAMESPACES_MS_MAX,
  );

  test(
    'reports a missing interface and changes nothing',
    () => {
      const before = show('rule');
      show('link', 'delete', 'second');
      expect(route).toThrow(`no interface with ${NODE_MAC} appeared in time`);
      expect(show('rule')).toBe(before);
    },
    NAMESPACES_MS_MAX,
  );
});
