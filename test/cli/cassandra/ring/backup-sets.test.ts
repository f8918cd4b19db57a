/** Tests grouping snapshots into backup sets, and selecting a set by date. */

import { expect, test } from '@jest/globals';
import { backupSets, findBackupSet, requireBackupQuorum } from '../../../../cli/cassandra/ring/restore/backup-sets.ts';
import { PLAN } from './simulated-ring.ts';

const taken = (...times: readonly string[]) => times.map((id) => ({ id, at: Date.parse(`2026-12-${id}Z`) }));
const SETS = backupSets(
  new Map([
    ['ring-1', taken('22T09:10', '23T09:05', '24T09:01')],
    ['ring-2', taken('22T09:50', '24T09:20', '24T08:40')],
    ['ring-4', taken('22T09:02', '23T09:40', '24T09:30')],
  ]),
);
const idsOf = (typed: string) => [...findBackupSet(SETS, typed).backups.values()].map(({ id }) => id);

test.each(['2026-12-22', ' 2026-12-22 09:02 ', '2026-12-22t09:02:00z'])('"%s" selects the nightly set', (typed) =>
  expect(idsOf(typed)).toEqual(['22T09:10', '22T09:50', '22T09:02']),
);

test('a manual snapshot does not split the next nightly set', () =>
  expect(idsOf('2026-12-24T09')).toEqual(['24T09:01', '24T09:20', '24T09:30']));

test.each([
  ['2026-12-24', 'allowed: 2026-12-24T08:40:00Z, 2026-12-24T09:20:00Z'],
  ['yesterday', 'allowed: 2026-12-22T09:02:00Z, 2026-12-23T09:05:00Z, '],
  ['', 'allowed: 2026-12-22'],
])('rejects "%s" as ambiguous or unknown', (typed, allowed) =>
  expect(() => idsOf(typed)).toThrow(`--backup: got "${typed}", ${allowed}`),
);

test('a copy with the time of its original does not make the name of the backup ambiguous', () => {
  const sets = backupSets(new Map([['ring-1', taken('22T09:10', '22T09:10')]]));
  expect(sets.map(({ name }) => name)).toEqual(['2026-12-22T09:10:00Z']);
});

test('a set reports its last snapshot time and its failed nodes', () =>
  expect(findBackupSet(SETS, '2026-12-23')).toMatchObject({ until: '2026-12-23T09:40:00Z', failed: ['ring-2'] }));

test('requires a majority of complete racks per region, ignoring the witness and newer nodes', () => {
  const backedUp = ['ring-1', 'ring-2', 'ring-4'];
  expect(() => requireBackupQuorum(PLAN, { backedUp, without: ['ring-5'] })).not.toThrow();
  expect(() => requireBackupQuorum(PLAN, { backedUp, without: ['ring-3'] })).toThrow(
    'no snapshot of ring-3, which leaves east',
  );
  expect(() => requireBackupQuorum(PLAN, { backedUp: backedUp.slice(0, 2), without: [] })).toThrow(
    'ring-4, which leaves west',
  );
});
