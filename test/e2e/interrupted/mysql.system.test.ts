/** Interrupts every account flow on real MySQL, and cuts its connection during each statement of a write. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../app/storage/records.ts';
import { accountOf, passwordOf, sessionOf } from '../../app/storage/records.ts';
import { openMysqlBacking, openMysqlStore, useMysql } from '../../support/mysql.ts';
import { CONTEXT } from '../../support/store-fixture.ts';
import { describeInterruptedFlows } from './suite.ts';

const server = useMysql();

describeInterruptedFlows('MySQL', () => openMysqlBacking(server()));

describe('a write whose connection is cut reports success exactly if it was committed:', () => {
  /** The connection is cut when this reaches 0. */
  let responsesLeft = 0;
  const proxy = createServer((client) => {
    const upstream = connect(server().port, '127.0.0.1');
    const cut = () => [client, upstream].map((socket) => socket.destroy());
    client.on('error', cut).on('close', cut).pipe(upstream);
    upstream.on('error', cut).on('data', (data) => (--responsesLeft === 0 ? cut() : client.write(data)));
  });
  let store: AccountStore;
  beforeAll(async () => {
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    store = await openMysqlStore(server(), {
      MYSQL_URL: `mysql://127.0.0.1:${(proxy.address() as AddressInfo).port}/picl`,
    });
  });
  afterAll(() => store.close().finally(() => proxy.close()));

  let number = 0;
  const events = [] as const;
  const writes: Record<string, (account: SealedAccountRecord) => Promise<unknown>> = {
    createAccount: (account) =>
      store.createAccount({ ...account, uid: accountOf(++number).uid }, { replacesUid: account.uid, events }),
    setPassword: (account) =>
      store.setPassword(account, {
        seenGeneration: account.generation,
        password: passwordOf(1, account.generation + 1),
        events,
      }),
    setSecurity: (account) => store.setSecurity(account, { seen: undefined, sealedSecurity: 'a.00.1', events }),
    markVerified: (account) => store.markVerified(account, { unlock: true, events }),
    lockAccount: (account) => store.lockAccount(account, { lockedAt: 1, sealedUnlockCode: 'a.00' }),
    deleteAccount: (account) => store.deleteAccount(account, { deadAt: 1, onlyUnverified: false, events }),
    createSession: (account) => store.createSession(sessionOf(number, account), { ...account, events }),
  };

  test.each(Object.entries(writes))('%s', async (_name, write) => {
    const reports: boolean[] = [];
    do {
      responsesLeft = 0;
      const account = accountOf(++number, { verified: false });
      await store.createAccount(account, { replacesUid: undefined, events });
      const read = async () =>
        JSON.stringify([await store.confirmedAccount(account, CONTEXT), await store.sessionsOf(account)]);
      const before = await read();
      responsesLeft = reports.length + 1;
      const isReported = await write(account).then(
        () => true,
        () => false,
      );
      // Success must come from the read-back, and not from a write that escaped the cut.
      expect(responsesLeft).toBeLessThanOrEqual(0);
      expect((await read()) !== before).toBe(isReported);
      reports.push(isReported);
    } while (!reports.includes(true));
  });
});
