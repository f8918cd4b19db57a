/** Resolves writes whose commit MySQL did not confirm, by reading their own values back on another connection. */

import { sql } from 'kysely';
import { StoreUnavailable } from '../errors.ts';
import type { AccountStore } from '../ports.ts';
import type { Database, Tables } from './schema.ts';

/**
 * Adds the read-back to the writes of accounts, sessions and tokens. `takeOneTimeToken` and `spendTry` have none, because
 * their rows do not show which of several callers succeeded.
 */
export function withReadBack<Store extends AccountStore>(store: Store, database: Database): Store {
  /**
   * Returns an error handler that gives `outcome` if the row exists. Otherwise the outcome stays unknown, because the
   * statement may still be in transit, or a later write may have replaced its values.
   */
  const ifStored =
    <Table extends keyof Tables, const Outcome>(table: Table, row: Partial<Tables[Table]>, outcome: Outcome) =>
    async (error: unknown): Promise<Outcome> => {
      if (!(error instanceof StoreUnavailable && error.outcomeUnknown)) throw error;
      const conditions = Object.entries(row).map(([column, value]) => sql`${sql.ref(column)} <=> ${value}`);
      // A locking read waits for a transaction that is still committing, up to the session's lock wait timeout.
      const query = sql`select 1 from ${sql.table(table)} where ${sql.join(conditions, sql` and `)} for share`;
      const found = await query.execute(database).catch(() => undefined);
      if (found?.rows.length !== 1) throw error;
      return outcome;
    };

  const writes: Partial<AccountStore> = {
    createAccount: (account, options) =>
      store.createAccount(account, options).catch(ifStored('accounts', { uid: account.uid }, 'created')),
    setPassword: (account, options) => {
      const row = { uid: account.uid, sealedSecrets: options.password.sealedSecrets };
      return store.setPassword(account, options).catch(ifStored('accounts', row, 'set'));
    },
    changeEmail: (account, change) => {
      const row = { uid: account.uid, sealedSecrets: change.password.sealedSecrets };
      return store.changeEmail(account, change).catch(ifStored('accounts', row, 'set'));
    },
    setSecurity: (account, options) => {
      const row = { uid: account.uid, sealedSecurity: options.sealedSecurity };
      return store.setSecurity(account, options).catch(ifStored('accounts', row, 'set'));
    },
    // This cannot tell `verified` from `already-verified`. At worst, a welcome email is sent twice.
    markVerified: (account, options) => {
      const row = { uid: account.uid, verified: 1, deadAt: null, ...(options.unlock && { lockedAt: null }) } as const;
      return store.markVerified(account, options).catch(ifStored('accounts', row, 'verified'));
    },
    lockAccount: (account, options) =>
      store.lockAccount(account, options).catch(ifStored('accounts', { uid: account.uid, ...options }, 'locked')),
    unlockAccount: (account) =>
      store.unlockAccount(account).catch(ifStored('accounts', { uid: account.uid, lockedAt: null }, undefined)),
    deleteAccount: (account, options) => {
      const row = { uid: account.uid, deadAt: options.deadAt };
      return store.deleteAccount(account, options).catch(ifStored('accounts', row, 'deleted'));
    },
    createSession: (session, options) =>
      store.createSession(session, options).catch(ifStored('sessions', { storedId: session.storedId }, undefined)),
    killSession: (storedId, options) =>
      store.killSession(storedId, options).catch(ifStored('sessions', { storedId, ...options }, undefined)),
    createOneTimeToken: (token, options) => {
      const row = { storedId: token.storedId, kind: token.kind };
      return store.createOneTimeToken(token, options).catch(ifStored('oneTimeTokens', row, undefined));
    },
  };
  return { ...store, ...writes };
}
