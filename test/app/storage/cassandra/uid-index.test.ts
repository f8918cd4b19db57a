/** Tests that the uid-to-email index recovers from writer crashes. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import { PENDING_ENTRY_SECONDS, REVOCATION_SECONDS } from '../../../../app/storage/cassandra/lifetimes.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import { recordingClient } from '../../../support/recording-client.ts';
import { accountOf, CREATED_AT, freshRecords, REQUESTER } from '../records.ts';
import { TABLES } from './cql-parser.ts';
import { memoryCluster, storeOver } from './test-store.ts';

const KEEP = { now: CREATED_AT, sessionIdleMs: 1000, deadRowsRetentionMs: 1000, eventsRetentionMs: 1000 };

describe('the uid-to-email index', () => {
  const cluster = memoryCluster();

  let store: AccountStore;
  beforeEach(() => {
    freshRecords();
    ({ store } = storeOver(cluster));
  });

  const unverified = { replacesUid: undefined, events: [] };

  /** Creates an account with a writer that crashes right after the LWT, which leaves a pending index entry. */
  async function createAndCrash(number: number): Promise<SealedAccountRecord> {
    const account = accountOf(number);
    let isDead = false;
    const dying = {
      ...cluster.client,
      executeSerial: async (...args: Parameters<typeof cluster.client.executeSerial>) => {
        const decided = await cluster.client.executeSerial(...args);
        isDead = true;
        return decided;
      },
      write: async (...args: Parameters<typeof cluster.client.write>) => {
        if (isDead) throw new StoreUnavailable('the writer is dead');
        return cluster.client.write(...args);
      },
    };
    let now = 0;
    const { store: dyingStore } = storeOver(cluster, {
      client: dying,
      now: () => (now += 1000),
      operationTimeoutMs: 4000,
    });
    const created = dyingStore.createAccount(account, unverified);
    await expect(created).rejects.toMatchObject({ name: 'StoreUnavailable', outcomeUnknown: true });
    return account;
  }

  /** Simulates the expiry of a pending entry. */
  async function expireEntry({ uid }: SealedAccountRecord): Promise<void> {
    const [row] = await cluster.client.read(STATEMENTS.readEmailEntry, [uid]);
    // An expired cell is a tombstone with the cell's own timestamp.
    const timestamp = Number(row?.['written_at']);
    await cluster.client.write('DELETE FROM picl.account_emails USING TIMESTAMP ? WHERE uid = ?', [timestamp, uid]);
  }

  const secondsLeft = async ({ uid }: { uid: string }) => {
    const [row] = await cluster.client.read(STATEMENTS.readEmailEntry, [uid]);
    return row === undefined ? 'no entry' : row['seconds_left'];
  };

  test('has a permanent entry for an acknowledged account', async () => {
    const account = accountOf(1);
    await store.createAccount(account, unverified);
    expect(await secondsLeft(account)).toBeNull();
  });

  test('has no entry, or only an expiring one, after a failed create', async () => {
    const holder = accountOf(1, { verified: true });
    await store.createAccount(holder, unverified);
    const late = accountOf(2, { normalizedEmail: holder.normalizedEmail });
    expect(await store.createAccount(late, unverified)).toBe('email-taken');
    expect(await secondsLeft(late)).toBe('no entry');
    const dead = accountOf(3);
    const { client, take } = recordingClient(cluster.client);
    const dying = {
      ...client,
      executeSerial: async () => {
        throw new StoreUnavailable('the writer is dead');
      },
    };
    await expect(storeOver(cluster, { client: dying }).store.createAccount(dead, unverified)).rejects.toThrow('dead');
    expect(take().map(({ statement }) => statement)).toEqual(['readAccount', 'writeEmailEntry']);
    expect(await secondsLeft(dead)).toBeGreaterThan(PENDING_ENTRY_SECONDS - 60);
    expect(await store.accountByEmail(dead.normalizedEmail, REQUESTER)).toBeUndefined();
  });

  test('makes a pending entry permanent when the account is read by email', async () => {
    const account = await createAndCrash(1);
    expect(await secondsLeft(account)).toBeLessThanOrEqual(PENDING_ENTRY_SECONDS);
    expect(await store.accountByUid(account.uid, REQUESTER)).toMatchObject({ uid: account.uid });
    expect(await store.sealedAccountByEmail(account.normalizedEmail, REQUESTER)).toEqual(account);
    expect(await secondsLeft(account)).toBeNull();
  });

  test('restores a missing entry when the account is read by email', async () => {
    const account = await createAndCrash(1);
    await expireEntry(account);
    expect(await store.accountByUid(account.uid, REQUESTER)).toBeUndefined();
    await store.sealedAccountByEmail(account.normalizedEmail, REQUESTER);
    expect(await store.accountByUid(account.uid, REQUESTER)).toMatchObject({ uid: account.uid });
    expect(await secondsLeft(account)).toBeNull();
  });

  test('is repaired by the janitor for accounts that are never read', async () => {
    const missing = await createAndCrash(1);
    const ending = await createAndCrash(2);
    await expireEntry(missing);
    const rounds: number[] = [];
    // The scan also covers the accounts of other tests.
    const isDone = async () => (await secondsLeft(missing)) === null && (await secondsLeft(ending)) === null;
    while (rounds.length < 1000 && !(await isDone())) rounds.push(await store.prune({ ...KEEP, rowsMax: 50 }));
    expect(await secondsLeft(missing)).toBeNull();
    expect(await secondsLeft(ending)).toBeNull();
    expect(Math.max(...rounds)).toBeLessThanOrEqual(50);
    expect(rounds.reduce((sum, written) => sum + written)).toBeGreaterThanOrEqual(2);
  });

  test('keeps an entry without the email for a deleted or replaced account, for the lifetime of its tokens', async () => {
    const deleted = accountOf(1);
    await store.createAccount(deleted, unverified);
    await store.deleteAccount(deleted, { deadAt: CREATED_AT, onlyUnverified: false, events: [] });
    const replaced = accountOf(2);
    await store.createAccount(replaced, unverified);
    const next = accountOf(3, { normalizedEmail: replaced.normalizedEmail });
    await store.createAccount(next, { replacesUid: replaced.uid, events: [] });
    for (const account of [deleted, replaced]) {
      expect(await cluster.client.read(STATEMENTS.readEmailEntry, [account.uid])).toMatchObject([
        { normalized_email: '' },
      ]);
      expect(await secondsLeft(account)).toBeGreaterThan(REVOCATION_SECONDS - 60);
      expect(await store.accountByUid(account.uid, REQUESTER)).toBeUndefined();
    }
  });

  test('a deleted account keeps only its key, uid, generation and deletion details, without a TTL', async () => {
    const account = accountOf(1, { lockedAt: CREATED_AT, sealedUnlockCode: 'a.01' });
    await store.createAccount(account, unverified);
    await store.deleteAccount(account, { deadAt: CREATED_AT + 7, onlyUnverified: false, events: [] });
    const all = [...(TABLES.get('picl_claims.accounts')?.columns.keys() ?? [])];
    const [row] = await cluster.client.read(
      `SELECT ${all.join(', ')} FROM picl_claims.accounts WHERE normalized_email = ?`,
      [account.normalizedEmail],
    );
    const { ended_by, verified_by, ...rest } = row ?? {};
    expect(rest).toEqual({
      normalized_email: account.normalizedEmail,
      state: 'dead',
      uid: account.uid,
      generation: CREATED_AT,
      ended_uid: account.uid,
      ended_at: CREATED_AT + 7,
      email: '',
      verified: false,
      keys_changed_at: 0,
      created_at: 0,
      verifier_version: 0,
      auth_salt: '',
      previous_generation: 0,
      sealed_secrets: '',
      sealed_email_code: '',
      locked_at: 0,
      sealed_unlock_code: '',
      locale: '',
      spelling: '',
      spelling_generation: 0,
      sealed_security: '',
      second_factor_at: 0,
    });
    const columns = Object.keys(rest).filter((column) => column !== 'normalized_email');
    const [left] = await cluster.client.read(
      `SELECT ${columns.map((column) => `TTL(${column}) AS ${column}`).join(', ')} FROM picl_claims.accounts
        WHERE normalized_email = ?`,
      [account.normalizedEmail],
    );
    expect(Object.values(left ?? {}).filter((seconds) => seconds !== null)).toEqual([]);
  });
});
