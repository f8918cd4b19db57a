/** Tests the schema agreement check that precedes migrations. */

import { expect, test } from '@jest/globals';
import { requireSchemaAgreement } from '../../../../cli/cassandra/cluster/one-schema.ts';
import { PLAN } from './simulated-ring.ts';

const [FIRST, ...OTHERS] = PLAN.nodes.map(({ address }) => address);

/** @param changesAt when the nodes reach agreement, in ms. */
function requireAfter(changesAt: number, onWaiting: (reason: string) => void = () => undefined) {
  let now = 0;
  const clock = {
    now: () => now,
    sleep: async (ms: number) => {
      now += ms;
    },
  };
  const read = async (cql: string) =>
    cql.includes('system.local')
      ? [{ address: FIRST, schema_version: 'a' }]
      : OTHERS.map((address) => ({ address, schema_version: now < changesAt ? 'b' : 'a' }));
  return requireSchemaAgreement({ read }, { target: { cliArguments: 'prod', plan: PLAN }, clock, onWaiting });
}

test('waits for a node that pulls a missed change after a minute, and says so once', async () => {
  const reasons: string[] = [];
  await requireAfter(65_000, (reason) => reasons.push(reason));
  expect(reasons).toEqual([expect.stringMatching(/^no schema agreement yet: .+ at a; .+ at b$/)]);
});

test('suggests a rolling restart if the disagreement persists', () =>
  expect(requireAfter(Number.POSITIVE_INFINITY)).rejects.toThrow(
    /^no schema agreement after 180000 ms: .+ at a; .+ at b\. A restart .+: run npx picl-idp ring roll prod, then try again$/,
  ));
