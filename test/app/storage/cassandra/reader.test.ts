/**
 * Tests that the reader confirms possibly stale misses in all regions, and skips that when the local result is final.
 */

import { beforeEach, describe, expect, test } from '@jest/globals';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { createCassandraReader } from '../../../../app/storage/cassandra/reader.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { liveOneTimeToken, liveSession } from '../../../../app/storage/live-tokens.ts';
import type { AccountReader, AccountStore } from '../../../../app/storage/ports.ts';
import type { SealedAccountRecord, SessionRecord } from '../../../../app/storage/records.ts';
import { recordingClient, type StatementName } from '../../../support/recording-client.ts';
import {
  accountOf,
  CREATED_AT,
  deviceOf,
  freshRecords,
  hexOf,
  passwordOf,
  REQUESTER,
  sessionOf,
  tokenOf,
} from '../records.ts';
import { laggingClient } from './faulty-client.ts';
import { confirmationsOf, memoryCluster, storeOver } from './test-store.ts';

describe('the Cassandra reader', () => {
  const cluster = memoryCluster();

  let store: AccountStore;
  let account: SealedAccountRecord;
  let session: SessionRecord;
  beforeEach(async () => {
    freshRecords();
    ({ store } = storeOver(cluster));
    account = accountOf(1);
    await store.createAccount(account, { replacesUid: undefined, events: [] });
    session = sessionOf(1, account);
    await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
  });

  const readerOver = (client: CassandraClient): AccountReader =>
    createCassandraReader({ client, confirmations: confirmationsOf(client) });
  const readerBehind = (...names: readonly StatementName[]) => readerOver(laggingClient(cluster.client, names));
  const idle = { now: CREATED_AT, maxIdleMs: 1000 };
  const isLive = async (reader: AccountReader, { storedId } = session) =>
    liveSession(await reader.sessionWithAccount(storedId, REQUESTER), idle) !== undefined;
  const setPassword = (generation: number) =>
    store.setPassword(account, { seenGeneration: CREATED_AT, password: passwordOf(1, generation), events: [] });

  /** Creates a reader whose local copy of the claim is frozen at its current value. */
  async function readerWithFrozenClaim(): Promise<AccountReader> {
    const before = await cluster.client.read(STATEMENTS.readAccount, [account.normalizedEmail]);
    return readerOver({
      ...cluster.client,
      read: async (cql, parameters, options) =>
        cql === STATEMENTS.readAccount && options?.confirmed === undefined
          ? before
          : cluster.client.read(cql, parameters, options),
    });
  }

  describe('with replication lag', () => {
    test.each([['readAccount'], ['readEmailEntry'], ['readSession']] as const)(
      'finds the account and session although %s is stale',
      async (behind) => {
        const reader = readerBehind(behind);
        expect(await reader.accountByEmail(account.normalizedEmail, REQUESTER)).toMatchObject({ uid: account.uid });
        expect(await reader.accountByUid(account.uid, REQUESTER)).toMatchObject({ uid: account.uid });
        expect(await isLive(reader)).toBe(true);
      },
    );

    test('accepts a session of a newer generation', async () => {
      const reader = await readerWithFrozenClaim();
      await setPassword(CREATED_AT + 1);
      const fresh = sessionOf(2, account, { generation: CREATED_AT + 1 });
      await store.createSession(fresh, { normalizedEmail: account.normalizedEmail, events: [] });
      expect(await isLive(reader, fresh)).toBe(true);
    });

    test('accepts a session of an account that replaced another', async () => {
      const reader = await readerWithFrozenClaim();
      const next = accountOf(2, { normalizedEmail: account.normalizedEmail, generation: CREATED_AT + 1 });
      await store.createAccount(next, { replacesUid: account.uid, events: [] });
      const fresh = sessionOf(2, next);
      await store.createSession(fresh, { normalizedEmail: next.normalizedEmail, events: [] });
      expect(await isLive(reader, fresh)).toBe(true);
      expect(await reader.accountByUid(next.uid, REQUESTER)).toMatchObject({ uid: next.uid });
    });

    test('finds a token although its row or its newest_tokens pointer is stale', async () => {
      const [older, newer] = [1, 2].map((number) =>
        tokenOf('accountResetToken', number, account, { createdAt: CREATED_AT + number }),
      );
      if (older === undefined || newer === undefined) throw new Error('no tokens');
      await store.createOneTimeToken(older, account);
      const newest = await cluster.client.read(STATEMENTS.readNewestToken, [account.uid, 'accountResetToken']);
      await store.createOneTimeToken(newer, account);
      const isTokenLive = async (reader: AccountReader, { storedId } = newer) =>
        liveOneTimeToken(await reader.oneTimeTokenWithAccount('accountResetToken', storedId, REQUESTER), {
          now: CREATED_AT,
        }) !== undefined;
      expect(await isTokenLive(readerBehind('readToken'))).toBe(true);
      const behind = readerOver({
        ...cluster.client,
        read: async (cql, parameters, options) =>
          cql === STATEMENTS.readNewestToken && options?.confirmed === undefined
            ? newest
            : cluster.client.read(cql, parameters, options),
      });
      expect(await isTokenLive(behind)).toBe(true);
      expect(await isTokenLive(readerOver(cluster.client), older)).toBe(false);
    });

    test('lists a device whose session has a newer generation', async () => {
      await setPassword(CREATED_AT + 1);
      const fresh = sessionOf(2, account, { generation: CREATED_AT + 1 });
      await store.createSession(fresh, { normalizedEmail: account.normalizedEmail, events: [] });
      const before = (await cluster.client.read(STATEMENTS.readAccount, [account.normalizedEmail])).map((row) => ({
        ...row,
        generation: CREATED_AT,
      }));
      await store.registerDevice(deviceOf(1, fresh));
      const behind = readerOver({
        ...cluster.client,
        read: async (cql, parameters, options) =>
          cql === STATEMENTS.readAccount ? before : cluster.client.read(cql, parameters, options),
      });
      expect(await behind.devicesOf(account)).toHaveLength(1);
    });
  });

  describe('confirmation reads', () => {
    const confirmed = async (query: (reader: AccountReader) => Promise<unknown>) => {
      const { client, take } = recordingClient(cluster.client);
      const answer = await query(readerOver(client));
      const names = take().flatMap(({ how, statement }) => (how === 'confirmed-read' ? [statement] : []));
      return { answer, confirmed: names };
    };

    test('none for a valid session, which costs two single-partition reads', async () => {
      const { client, take } = recordingClient(cluster.client);
      expect(await isLive(readerOver(client))).toBe(true);
      expect(take().map(({ how, statement }) => [how, statement])).toEqual([
        ['read', 'readSession'],
        ['read', 'readAccount'],
      ]);
    });

    test.each([
      ['an email', (reader: AccountReader) => reader.accountByEmail('nobody@example.org', REQUESTER), 'readAccount'],
      ['a uid', (reader: AccountReader) => reader.accountByUid(hexOf(0xa0, 99, 16), REQUESTER), 'readEmailEntry'],
      [
        'a session',
        (reader: AccountReader) => reader.sessionWithAccount(hexOf(0xb0, 99, 32), REQUESTER),
        'readSession',
      ],
      [
        'a token',
        (reader: AccountReader) => reader.oneTimeTokenWithAccount('keyFetchToken', hexOf(0xc0, 99, 32), REQUESTER),
        'readToken',
      ],
    ] as const)('one for %s that is missing locally', async (_what, query, statement) =>
      expect(await confirmed(query)).toEqual({ answer: undefined, confirmed: [statement] }),
    );

    test('none for a revoked session', async () => {
      await store.killSession(session.storedId, { deadAt: CREATED_AT + 1 });
      const { answer, confirmed: names } = await confirmed((reader) =>
        reader.sessionWithAccount(session.storedId, REQUESTER),
      );
      expect({ answer, names }).toEqual({
        answer: { token: { ...session, deadAt: CREATED_AT + 1 }, account: undefined },
        names: [],
      });
    });

    test('none for a session of an older generation', async () => {
      await setPassword(CREATED_AT + 1);
      expect(await confirmed((reader) => isLive(reader))).toEqual({ answer: false, confirmed: [] });
    });

    test.each([
      ['deleted', () => store.deleteAccount(account, { deadAt: CREATED_AT + 1, onlyUnverified: false, events: [] })],
      [
        'replaced',
        () =>
          store.createAccount(accountOf(2, { normalizedEmail: account.normalizedEmail }), {
            replacesUid: account.uid,
            events: [],
          }),
      ],
    ])('none for the session or uid of a %s account', async (_how, end) => {
      await end();
      expect(await confirmed((reader) => isLive(reader))).toEqual({ answer: false, confirmed: [] });
      expect(await confirmed((reader) => reader.accountByUid(account.uid, REQUESTER))).toEqual({
        answer: undefined,
        confirmed: [],
      });
    });

    test('a failed confirmation throws StoreUnavailable instead of reporting a miss', async () => {
      const cut = readerOver({
        ...cluster.client,
        read: async (cql, parameters, options) => {
          if (options?.confirmed !== undefined) throw new StoreUnavailable('cut');
          return cluster.client.read(cql, parameters, options);
        },
      });
      await expect(cut.accountByEmail('nobody@example.org', REQUESTER)).rejects.toThrow(StoreUnavailable);
      await expect(cut.sessionWithAccount(hexOf(0xb0, 99, 32), REQUESTER)).rejects.toThrow(StoreUnavailable);
      expect(await isLive(cut)).toBe(true);
    });
  });
});
