/** Child process that races another process on the same store operations. */

// Arguments: the database file, the process number and the rounds. It skips the writer lock, so that only transactions
// prevent conflicts, and prints its results as JSON. Used by processes.test.ts.

import { openSqlite } from '../../../../../app/storage/sql/dialect/sqlite.ts';
import { createSqlStore } from '../../../../../app/storage/sql/store.ts';
import { accountOf, CREATED_AT, deviceOf, passwordOf, sessionOf, tokenOf } from '../../records.ts';

const [, , file = '', own = '0', roundsText = '0'] = process.argv;
const store = createSqlStore({
  connection: openSqlite({ file, readOnly: false }),
  region: 'local',
  accountsHost: 'accounts.example',
  now: Date.now,
});
const results: Record<string, string[]> = { created: [], set: [], taken: [], registered: [] };
const note = (name: string, got: boolean) => results[name]?.push(got ? own : '');

process.stdout.write('ready\n');
await new Promise((resolve) => process.stdin.once('data', resolve));
for (let round = 0; round < Number(roundsText); round += 1) {
  const mine = accountOf(1000 * Number(own) + round, { normalizedEmail: `contested${round}@example.org` });
  note('created', (await store.createAccount(mine, { replacesUid: undefined, events: [] })) === 'created');
  const shared = accountOf(round);
  const password = passwordOf(Number(own), CREATED_AT + 1);
  note('set', (await store.setPassword(shared, { seenGeneration: CREATED_AT, password, events: [] })) === 'set');
  const { kind, storedId } = tokenOf('keyFetchToken', round, accountOf(500));
  note('taken', await store.takeOneTimeToken(kind, storedId, { deadAt: CREATED_AT }));
  const device = deviceOf(1000 * Number(own) + round, sessionOf(round, accountOf(500)));
  note('registered', (await store.registerDevice(device)).outcome === 'registered');
  await store.changeLimit('count', {
    now: CREATED_AT,
    change: (record) => ({
      hits: (record?.hits ?? 0) + 1,
      windowStartedAt: CREATED_AT,
      blockedUntil: 0,
      expiresAt: CREATED_AT + 1,
    }),
  });
}
await store.close();
process.stdout.write(JSON.stringify(results), () => process.exit(0));
