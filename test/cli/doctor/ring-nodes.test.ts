/** Tests how `picl-idp doctor` reports Cassandra nodes that are down. */

import { expect, test } from '@jest/globals';
import type { ClusterPlan, PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { downNodesFinding } from '../../../cli/doctor/ring-nodes.ts';
import { stubNodeHosts } from '../../support/cli/stub-node-hosts.ts';

const node = (number: number, dataCentre: string): PlannedNode => ({
  name: `ring-${number}`,
  dataCentre,
  rack: 'a',
  address: `10.0.0.${number}`,
  cqlPort: 9042,
  seed: true,
});
const FIRST = node(1, 'east');
const SECOND = node(2, 'east');
const THIRD = node(3, 'west');
const PLAN: ClusterPlan = { name: 'prod', dataCentres: [], nodes: [FIRST, SECOND, THIRD] };

/** @param away the downtime of ring-3 according to each responding node. */
function findSilent(away: Readonly<Record<string, number>>) {
  const hosts = stubNodeHosts({
    status: async ({ name }) => {
      const ms = away[name];
      if (ms === undefined) throw new Error('it does not answer');
      return { awayMs: { [THIRD.address]: ms } };
    },
  });
  return downNodesFinding([THIRD], { cliArguments: 'prod', plan: PLAN, openHosts: () => hosts });
}

test('recommends a repair if the longest reported downtime exceeds the hint window', async () => {
  expect(await findSilent({ 'ring-1': HOUR_MS, 'ring-2': 5 * HOUR_MS })).toEqual({
    subject: 'ring nodes',
    verdict: 'fault',
    detail: 'no heartbeat from ring-3 at 10.0.0.3 for 5.0 h',
    remedy:
      'npx picl-idp cluster init prod starts nodes that have no instance and diagnoses the others; hints are kept for only 3 h: repair ring-3 before serving clients there again (see docs/operations/ring-operation.md)',
  });
});

test.each([
  ['is within the hint window', { 'ring-1': 3 * HOUR_MS }, ' for 3.0 h'],
  ['is unknown', {}, ''],
])('recommends no repair if the downtime %s', async (_who, away, told) => {
  expect(await findSilent(away)).toMatchObject({
    detail: `no heartbeat from ring-3 at 10.0.0.3${told}`,
    remedy: 'npx picl-idp cluster init prod starts nodes that have no instance and diagnoses the others',
  });
});
