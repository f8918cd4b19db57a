/** Tests how `picl-idp doctor` reports overdue repairs. */

import { expect, test } from '@jest/globals';
import { checkRepairs } from '../../../../cli/doctor/ring-repairs.ts';
import { stubNodeHosts } from '../../../support/cli/stub-node-hosts.ts';
import { PLAN } from './simulated-ring.ts';

test('doctor names only the nodes whose repair is overdue', async () => {
  const find = (days: number) =>
    checkRepairs({
      cliArguments: 'prod',
      plan: PLAN,
      openHosts: () =>
        stubNodeHosts({
          overview: async ({ name }) => ({
            repairs: { rows: null, decisions: null, days: name === 'ring-2' ? days : 1 },
          }),
        }),
    });
  expect(await find(6)).toMatchObject({
    verdict: 'ok',
    detail: 'every Cassandra node was repaired within the last 7 days',
  });
  expect(await find(7)).toEqual({
    subject: 'ring repairs',
    verdict: 'fault',
    detail: 'not repaired: ring-2 for 7 days',
    remedy: 'run npx picl-idp ring repair prod before tombstones expire (ten days)',
  });
});
