/** Runs the operator's account commands on SQLite and simulated Cassandra. */

import { expect, test } from '@jest/globals';
import { createOperatorCommands } from '../../../../app/services/dbwriter/operator/commands.ts';
import { createLazyStore } from '../../../../app/storage/lazy-store.ts';
import { openStoreFixture, SILENT } from '../../../support/store-fixture.ts';
import { STORES } from '../../../support/stores.ts';
import { backingOver, memoryCluster } from '../../storage/cassandra/test-store.ts';
import { describeOperatorCommands } from '../../storage/operator-conformance.ts';

for (const { name, open } of STORES) describeOperatorCommands(name, open);

test('an invited account is shown on Cassandra through a lazy store, as a dbwriter opens it', async () => {
  const backing = backingOver(memoryCluster());
  const store = createLazyStore(async () => backing.store, { now: Date.now, log: SILENT });
  const fixture = await openStoreFixture({ backing: { ...backing, store } });
  try {
    const operator = createOperatorCommands(fixture.context, {
      contentUrl: 'https://a.example',
      sweep: async () => {},
    });
    await operator.operatorInvite({ email: 'ana@example.org' });
    const shown = await operator.operatorShow({ account: 'ana@example.org' });
    expect(shown).toMatchObject({ account: { state: 'invited', invitationExpiresAt: undefined } });
  } finally {
    await fixture.close();
  }
});
