/** Tests which credentials a sign-out or a full account revokes. The conformance suites run the same flows on every store. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { ANDROID_ID, IOS_ID } from '../../../../app/domain/oauth/scopes.ts';
import { makeRoomForGrant, makeRoomForSignIn } from '../../../../app/services/dbwriter/commands/credential-limits.ts';
import type { SessionRecord } from '../../../../app/storage/records.ts';
import { type SeededCredential, type SeededUser, seedUser } from '../../../support/seeded-user.ts';
import { contextWith, openStoreFixture, type StoreFixture } from '../../../support/store-fixture.ts';
import { CREATED_AT, sessionOf } from '../../storage/records.ts';

let fixture: StoreFixture;
let user: SeededUser;
beforeAll(async () => {
  fixture = await openStoreFixture();
});
beforeEach(async () => {
  user = await seedUser(fixture);
});
afterAll(() => fixture.close());

describe('a laptop, and a phone with a refresh token and two generations of issued sessions', () => {
  type Name = 'laptop' | 'phone' | 'refresh' | 'child' | 'grandchild';
  let clients: Record<Name, SeededCredential>;
  beforeEach(async () => {
    const phone = await user.add('sessionToken', { createdAt: CREATED_AT - 1 });
    clients = {
      laptop: await user.add('sessionToken'),
      phone,
      refresh: await user.add('refreshToken', { lineage: phone.storedId }),
      child: await user.add('sessionToken', { lineage: `${phone.storedId} aa` }),
      grandchild: await user.add('sessionToken', { lineage: `${phone.storedId} aa bb` }),
    };
  });
  async function survivors(): Promise<string> {
    const names: string[] = [];
    for (const [name, { isRevoked }] of Object.entries(clients)) if (!(await isRevoked())) names.push(name);
    return names.join(' ');
  }

  describe.each<[Name, Name, string]>([
    ['laptop', 'phone', 'laptop'],
    ['laptop', 'refresh', 'laptop'],
    ['laptop', 'child', 'laptop phone refresh'],
    ['child', 'phone', 'laptop child'],
    ['phone', 'refresh', 'laptop phone child grandchild'],
  ])('%s signs out %s and leaves: %s', (caller, target, expected) => {
    test('as an attached client', async () => {
      await fixture.writer.endSession({
        ...clients[caller].sign('/v1/account/attached_client/destroy'),
        storedId: clients[target].storedId,
      });
      expect(await survivors()).toBe(expected);
    });

    test('by its token id', async () => {
      await fixture.writer.destroySession({
        ...clients[caller].sign('/v1/session/destroy'),
        otherTokenId: clients[target].id,
      });
      expect(await survivors()).toBe(expected);
    });

    test('by its device', async () => {
      await clients[caller].addDevice();
      await fixture.writer.destroyDevice({
        ...clients[caller].sign('/v1/account/device/destroy'),
        id: await clients[target].addDevice(),
      });
      expect(await survivors()).toBe(expected);
    });
  });

  test('a session that discards itself revokes nothing else', async () => {
    await fixture.writer.destroySession(clients.phone.sign('/v1/session/destroy'));
    expect(await survivors()).toBe('laptop refresh child grandchild');
  });

  test.each(['phone', 'refresh'] as const)(
    "%s loses everything by removing the phone's only device",
    async (caller) => {
      await fixture.writer.destroyDevice({
        ...clients[caller].sign('/v1/account/device/destroy'),
        id: await clients.refresh.addDevice(),
      });
      expect(await survivors()).toBe('laptop');
    },
  );

  test("signing out all others keeps the caller's refresh token, unless that has an additional device", async () => {
    const signed = clients.phone.sign('/v1/account/attached_client/destroy_others');
    await clients.refresh.addDevice();
    await fixture.writer.endOtherSessions(signed);
    expect(await survivors()).toBe('phone refresh');
    await clients.phone.addDevice();
    await fixture.writer.endOtherSessions(signed);
    expect(await survivors()).toBe('phone');
  });

  test.each<[Name, string]>([
    ['child', 'unknown-device'],
    ['grandchild', 'unknown-device'],
    ['refresh', 'updated'],
  ])("moving the phone's device to %s gives %s", async (caller, outcome) => {
    const device = { id: await clients.phone.addDevice() };
    expect(await fixture.writer.putDevice({ ...clients[caller].sign('/v1/account/device'), device })).toMatchObject({
      outcome,
    });
  });
});

describe('to make room', () => {
  /** An account with `count` credentials, named by their index. Those with a lower index were used less recently. */
  function accountWith(count: number, changesOf: (index: number) => Partial<SessionRecord> | undefined) {
    const rows = Array.from({ length: count }, (_, index) =>
      sessionOf(index, user.account, { storedId: `${index}`, lastAccessAt: CREATED_AT + index, ...changesOf(index) }),
    );
    const revoked: string[] = [];
    const context = contextWith(fixture, {
      countSessions: async () => count,
      sessionsOf: async () => rows.toReversed(),
      killSession: async (storedId) => void revoked.push(storedId),
    });
    return { context, revoked };
  }

  test.each<[string, number, Partial<SessionRecord>[], string[]]>([
    ['nothing below the limit', 599, [], []],
    ['the least recently used session', 600, [], ['0']],
    ['at most two sessions', 605, [], ['0', '1']],
    ['no credential of a client with a device', 600, [{ deviceId: 'dd' }, { lineage: '0' }], ['2']],
    ['an outdated session instead of a live one', 600, [{}, { generation: CREATED_AT - 1 }], ['1']],
    ['no session of a newer password', 600, [{ generation: CREATED_AT + 1 }], []],
  ])('a sign-in revokes %s', async (_what, count, oldest, expected) => {
    const { context, revoked } = accountWith(count, (index) => oldest[index]);
    await makeRoomForSignIn(context, user.account);
    expect(revoked).toEqual(expected);
  });

  test.each<[string, number, Partial<SessionRecord>[], string[]]>([
    ['nothing below 100 credentials of its sign-in', 100, [{}, { lineage: 'other' }], []],
    ['the oldest of them, except its issuer', 100, [], ['1']],
    ['one of the same client without a device', 100, [{}, { clientId: IOS_ID }, { deviceId: 'dd' }], ['3']],
    ['one of another sign-in only in a full account', 600, [{}, {}, { lineage: 'other' }], ['2']],
  ])('a grant revokes %s', async (_what, count, oldest, expected) => {
    const { context, revoked } = accountWith(count, (index) => ({
      lineage: index < 100 ? 'own' : 'other',
      clientId: ANDROID_ID,
      ...oldest[index],
    }));
    const issuer = sessionOf(0, user.account, { storedId: '0', lineage: 'own' });
    await makeRoomForGrant(context, user.account, { issuer, clientId: ANDROID_ID, count: 1 });
    expect(revoked).toEqual(expected);
  });
});
