/** Tests what a SQL store keeps of a deleted account. */

import { expect, test } from '@jest/globals';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { Database } from '../../../../app/storage/sql/schema.ts';
import { accountOf, CREATED_AT } from '../records.ts';

interface OpenedStore {
  readonly store: AccountStore;
  readonly database: Database;
  close(): Promise<void>;
}

export function describeDeletion(name: string, open: () => Promise<OpenedStore>): void {
  test(`${name}: a deletion erases every personal column, and leaves other accounts unchanged`, async () => {
    const { store, database, close } = await open();
    const rowOf = ({ uid }: { uid: string }) =>
      database.selectFrom('accounts').selectAll().where('uid', '=', uid).executeTakeFirstOrThrow();
    try {
      const deleted = accountOf(1);
      const other = accountOf(2);
      for (const account of [deleted, other]) {
        await store.createAccount(account, { replacesUid: undefined, events: [] });
        await store.setSecurity(account, { seen: undefined, sealedSecurity: 'a.0f.1', events: [] });
        await store.lockAccount(account, { lockedAt: CREATED_AT, sealedUnlockCode: 'a.1f' });
        await store.rememberSpelling(account, { generation: CREATED_AT, spelling: account.email });
      }
      const otherBefore = await rowOf(other);
      // A column that this test does not fill could not fail it.
      expect(Object.entries(otherBefore).filter(([, value]) => value === null)).toEqual([['deadAt', null]]);

      await store.deleteAccount(deleted, { deadAt: CREATED_AT + 1, onlyUnverified: false, events: [] });

      const remaining = Object.entries(await rowOf(deleted)).filter(([, value]) => value !== null && value !== '');
      expect(Object.fromEntries(remaining)).toEqual({
        uid: deleted.uid,
        verified: 0,
        generation: CREATED_AT,
        keysChangedAt: CREATED_AT,
        createdAt: CREATED_AT,
        verifierVersion: 2,
        deadAt: CREATED_AT + 1,
      });
      expect(await rowOf(other)).toEqual(otherBefore);
    } finally {
      await close();
    }
  });
}
