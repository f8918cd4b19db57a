/** Tests the boundaries of a device's message queue. */

import { expect, test } from '@jest/globals';
import { isQueueFull } from '../../../../app/storage/account-limits.ts';
import { seedUser } from '../../../support/seeded-user.ts';
import { openStoreFixture } from '../../../support/store-fixture.ts';

test.each([
  ['device', 'count', 100],
  ['device', 'characters', 1_600_000],
  ['account', 'count', 1000],
  ['account', 'characters', 8_000_000],
])("a queue is full when the %s's %s reaches %d", (owner, measure, limit) => {
  const empty = { count: 0, characters: 0 };
  const isFullAt = (size: number) =>
    isQueueFull({ device: empty, account: empty, [owner]: { ...empty, [measure]: size } });
  expect([limit - 1, limit].map(isFullAt)).toEqual([false, true]);
});

test('a message is deleted only after it was delivered and the device has read past it', async () => {
  const fixture = await openStoreFixture();
  try {
    const { sign, addDevice } = await (await seedUser(fixture)).add('sessionToken');
    const message = { target: await addDevice(), command: 'open', payload: '{}' };
    await fixture.writer.sendDeviceCommand({ ...sign('/v1/account/devices/invoke_command'), ...message });
    const take = (from: number) =>
      fixture.writer.takeDeviceCommands({ ...sign('/v1/account/device/commands', 'GET'), from, limit: 10 });
    for (const from of [2, 1]) expect(await take(from)).toMatchObject({ commands: [{ index: 1 }] });
    for (const from of [2, 1]) expect(await take(from)).toMatchObject({ commands: [] });
  } finally {
    await fixture.close();
  }
});
