/** Runs the cases of `all-regions-cases.ts` on a simulated cluster, whose second region gets accounts only by read repair. */

import { afterEach, expect, test } from '@jest/globals';
import { createOperatorCommands } from '../../../../app/services/dbwriter/operator/commands.ts';
import type { CassandraClient, Row } from '../../../../app/storage/cassandra/client.ts';
import { RETURNING_PREFIX, SELECT_FENCES } from '../../../../app/storage/cassandra/fences.ts';
import { replicateAccount } from '../../../../app/storage/cassandra/replicate-account.ts';
import { limitConfirmations } from '../../../../app/storage/confirmation-limits.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { OPERATOR } from '../../../../app/storage/ports.ts';
import { catchUpAccounts } from '../../../../cli/cassandra/region/catch-up.ts';
import { openStoreFixture } from '../../../support/store-fixture.ts';
import { backingOver, memoryCluster } from '../../storage/cassandra/test-store.ts';
import { allRegionsCases, EAST, WEST } from './all-regions-cases.ts';

const { client } = memoryCluster();
const westAccounts = new Map<unknown, Row>();
let faults: { isCut?: boolean; isWitnessDown?: boolean; fences?: Row[] } = {};
afterEach(() => {
  faults = {};
});

const isAccounts = (cql: string) => cql.includes('picl_claims.accounts');
const fence = (reason: string) => [{ region: WEST, fenced: true, at: 1, reason }];

function lacksQuorum(cql: string, level: string | undefined) {
  if (level === 'serial') return faults.isCut && faults.isWitnessDown;
  return level === 'each-quorum' && (faults.isCut || (faults.isWitnessDown && isAccounts(cql)));
}

const clientIn = (region: string): CassandraClient => ({
  ...client,
  dataCentres: (keyspace) => (keyspace === 'picl' ? [EAST, WEST] : [EAST, WEST, 'us-east-2']),
  read: async (cql, values, { confirmed } = {}) => {
    if (lacksQuorum(cql, confirmed)) throw new StoreUnavailable('no quorum');
    if (cql === SELECT_FENCES) return faults.fences ?? [];
    const rows = await client.read(cql, values);
    if (!isAccounts(cql)) return rows;
    if (confirmed === 'each-quorum') for (const row of rows) westAccounts.set(row['normalized_email'], row);
    return region === WEST && !confirmed
      ? rows.flatMap<Row>((row) => westAccounts.get(row['normalized_email']) ?? [])
      : rows;
  },
});

allRegionsCases({
  clientIn,
  cut: async () => {
    faults.isCut = true;
  },
  heal: async () => {
    faults.isCut = false;
  },
  waitUntilConnected: async () => undefined,
  run: async (verb) => {
    faults.fences = verb === 'fence' ? fence('') : [];
    if (verb === 'unfence')
      await catchUpAccounts(
        { read: (cql, values = []) => clientIn(EAST).read(cql, values, { confirmed: 'each-quorum' }) },
        () => undefined,
      );
  },
});

test.each([
  ['a region that is being unfenced', { isCut: true, fences: fence(RETURNING_PREFIX) }, [WEST]],
  ['a witness that is down', { isWitnessDown: true }, [WEST, 'us-east-2 (witness)']],
])('%s is named', async (_name, injected, named) => {
  faults = { ...injected };
  expect(await replicateAccount({ client: clientIn(EAST), region: EAST }, 'a@example.org')).toEqual(named);
});

test('without a global quorum, a lock names the unreachable region', async () => {
  faults = { isCut: true, isWitnessDown: true };
  const fixture = await openStoreFixture({ backing: backingOver({ client: clientIn(EAST) }, { region: EAST }) });
  const { operatorLock } = createOperatorCommands(fixture.context, { contentUrl: '', sweep: async () => undefined });
  const result = await operatorLock({ account: 'a@example.org' }).finally(() => fixture.close());
  expect(result).toEqual({ outcome: 'unreachable', regions: [WEST] });
});

test('the copy to a returning region reads each page twice, and continues after a full one', async () => {
  const fullPage = Array.from({ length: 200 }, (_, index) => ({ normalized_email: `${index}` }));
  const pages = [fullPage, fullPage];
  const calls: unknown[] = [];
  await catchUpAccounts({ read: async (_cql, ...rest) => pages[calls.push(rest) - 1] ?? [] }, () => undefined);
  expect(calls).toEqual([
    [[200], { consistency: 'each-quorum' }],
    [[200], { consistency: 'each-quorum' }],
    [['199', 200], { consistency: 'each-quorum' }],
    [['199', 200], { consistency: 'each-quorum' }],
  ]);
});

test('operators have no budget of cross-region reads', async () => {
  const withLimits = limitConfirmations({ perAddressMax: 1, inFlightMax: 1, now: () => 0 }, Error);
  for (const read of [1, 2, 3]) expect(await withLimits(OPERATOR, async () => read)).toBe(read);
});
