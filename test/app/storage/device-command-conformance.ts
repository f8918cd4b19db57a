/** Conformance suite for device message queues, at the store and command levels. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { DEVICE_COMMAND_CHARACTERS_MAX } from '../../../app/dbwriter-protocol/session-commands.ts';
import { DEVICE_COMMANDS_MAX, DEVICE_QUEUE_CHARACTERS_MAX } from '../../../app/storage/account-limits.ts';
import { CONTEXT, proofOf, type StoreFixture, stretched } from '../../support/store-fixture.ts';
import { CREATED_AT, emailOf, freshRecords, hexOf } from './records.ts';
import { racing } from './store-conformance.ts';
import { type SuiteOptions, sequentialTest } from './suite.ts';

export function describeDeviceCommands(
  name: string,
  open: () => Promise<StoreFixture>,
  options: SuiteOptions = {},
): void {
  const it = sequentialTest(options);
  describe(`${name}: messages between devices`, () => {
    let fixture: StoreFixture;
    /** The store operations do not check that the device exists. */
    let device: { readonly uid: string; readonly id: string };
    beforeEach(async () => {
      freshRecords();
      device = { uid: hexOf(0xa0, 1, 16), id: hexOf(0xd0, 1, 16) };
      fixture = await open();
    });
    afterEach(() => fixture.close());

    const messageOf = (number: number, { uid, id: deviceId } = device) => {
      return {
        uid,
        deviceId,
        command: 'open',
        payload: `{"number":${number}}`,
        sender: null,
        createdAt: CREATED_AT + number,
      };
    };
    const add = async (number: number, to = device): Promise<number> => {
      const index = await fixture.store.addDeviceCommand(messageOf(number, to));
      if (index === undefined) throw new Error(`the queue is full at message ${number}`);
      return index;
    };
    const waiting = async () => (await fixture.store.deviceCommands(device)).map(({ index }) => index);
    const acknowledge = (settled: { given?: readonly number[]; seen?: readonly number[] }) =>
      fixture.store.acknowledgeDeviceCommands(device, { given: [], seen: [], givenAt: CREATED_AT + 9, ...settled });

    it('queues messages in order, separately for each device', async () => {
      const sender = hexOf(0xd0, 2, 16);
      const first = await add(1);
      await add(1, { ...device, id: sender });
      const second = await fixture.store.addDeviceCommand({ ...messageOf(2), sender });
      expect(second).toBeGreaterThan(first);
      expect(await fixture.store.deviceCommands(device)).toEqual([
        { ...messageOf(1), index: first, givenAt: null },
        { ...messageOf(2), index: second, sender, givenAt: null },
      ]);
    });

    test('stores every concurrent message under a unique index', async () => {
      const indices = await racing(add);
      expect(await waiting()).toEqual(indices.sort((left, right) => left - right));
      expect(new Set(indices).size).toBe(indices.length);
    });

    it('rejects messages beyond the limit until one is acknowledged', async () => {
      const indices: number[] = [];
      for (let number = 0; number < DEVICE_COMMANDS_MAX; number += 1) indices.push(await add(number));
      expect(await fixture.store.addDeviceCommand(messageOf(DEVICE_COMMANDS_MAX))).toBeUndefined();
      expect(await waiting()).toEqual(indices);
      await acknowledge({ seen: indices.slice(0, 1) });
      expect(await waiting()).toEqual([...indices.slice(1), await add(DEVICE_COMMANDS_MAX)].slice(0, -1));
      expect(await waiting()).toHaveLength(DEVICE_COMMANDS_MAX);
    });

    it('stores large messages intact and applies the size limit', async () => {
      const payload = 'x'.repeat(DEVICE_COMMAND_CHARACTERS_MAX);
      const put = (number: number) => fixture.store.addDeviceCommand({ ...messageOf(number), payload });
      const capacity = Math.ceil(DEVICE_QUEUE_CHARACTERS_MAX / payload.length);
      for (let number = 0; number < capacity; number += 1) expect(await put(number)).toBeGreaterThan(0);
      expect(await put(capacity)).toBeUndefined();
      const kept = await fixture.store.deviceCommands(device);
      expect(kept.map((one) => one.payload === payload)).toEqual(Array(capacity).fill(true));
    });

    it('keeps a delivered message until it is acknowledged, and a late delivery does not restore it', async () => {
      const first = await add(1);
      const second = await add(2);
      await acknowledge({ given: [first] });
      const givenAt = async () => (await fixture.store.deviceCommands(device)).map((one) => one.givenAt);
      expect(await givenAt()).toEqual([CREATED_AT + 9, null]);
      await acknowledge({ given: [second], seen: [first] });
      await acknowledge({ given: [first], seen: [first] });
      await acknowledge({ given: [first] });
      expect(await waiting()).toEqual([second]);
    });

    /** An account with a device on its session. */
    const createDevice = async () => {
      const created = await fixture.writer.createAccount({
        email: emailOf('somebody'),
        password: await stretched('secret'),
        preVerified: true,
        wantsKeys: false,
        mail: {},
        request: CONTEXT,
      });
      if (created.outcome !== 'created') throw new Error(created.outcome);
      const { sessionToken } = created.session;
      const put = await fixture.writer.putDevice({
        proof: proofOf('sessionToken', sessionToken, 'POST', '/v1/account/device'),
        device: { name: 'one', type: 'desktop' },
        request: CONTEXT,
      });
      if (put.outcome !== 'registered') throw new Error(put.outcome);
      const take = async (from: number, limit = DEVICE_COMMANDS_MAX) => {
        const proof = proofOf('sessionToken', sessionToken, 'GET', '/v1/account/device/commands');
        const taken = await fixture.writer.takeDeviceCommands({ proof, from, limit, request: CONTEXT });
        if (taken.outcome !== 'taken') throw new Error(taken.outcome);
        return { indices: taken.commands.map(({ index }) => index), areAll: taken.areAll };
      };
      return { to: { uid: created.uid, id: put.id }, take };
    };

    it('redelivers messages until the device reads past them, and still delivers late arrivals', async () => {
      const { to, take } = await createDevice();
      const first = await add(1, to);
      const second = await add(2, to);
      const third = await add(3, to);
      expect(await take(0, 2)).toEqual({ indices: [first, second], areAll: false });
      expect(await take(0, 2)).toEqual({ indices: [first, second], areAll: false });
      // The device has seen the earlier messages. The third was never delivered, so it counts as a late arrival.
      expect(await take(third + 1)).toEqual({ indices: [third], areAll: true });
      expect(await take(0)).toEqual({ indices: [third], areAll: true });
      expect(await take(third + 1)).toEqual({ indices: [], areAll: true });
      expect(await fixture.store.deviceCommands(to)).toEqual([]);
    });
  });
}
