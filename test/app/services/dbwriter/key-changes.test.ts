/** Tests that the limit on key changes stops a flood, and keeps no real user out. */

import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { AssignmentWriter } from '../../../../app/dbwriter-protocol/table.ts';
import { MINUTE_MS } from '../../../../app/platform/durations.ts';
import { createAssignmentCommands } from '../../../../app/services/dbwriter/assignments/assign-user.ts';
import { EMPTY_STORES, findUser, type OpenedStore } from '../../../support/stores.ts';

jest.setTimeout(60_000);

const service = 'sync-1.5';
const node = 'https://node.example';
const ANA = 'ana@accounts.example';

describe.each(EMPTY_STORES)('%s', (_name, open) => {
  let opened: OpenedStore;
  let commands: AssignmentWriter;
  let time = 0;
  beforeEach(async () => {
    opened = await open();
    await opened.store.addNode(service, { node, capacity: 10 });
    commands = createAssignmentCommands(opened.store, { now: () => time });
  });
  afterEach(() => opened.close());

  const useKey = async (key: number, { email = ANA, generation = 0 } = {}) => {
    const claims = { generation: String(generation), keysChangedAt: String(key), clientState: String(1000 + key) };
    return (await commands.settleUser({ service, email, newUsers: true, ...claims })).outcome;
  };
  const exhaustLimit = async () => {
    for (let key = 1; key <= 21; key += 1) expect(await useKey(key)).toBe('settled');
    await expect(useKey(22)).rejects.toThrow('changes keys too often');
  };

  test('after 20 changes, the next one waits for ten minutes, however often it is tried', async () => {
    await exhaustLimit();
    const before = await findUser(opened.store, ANA);
    for (let minute = 0; minute < 10; minute += 1) {
      await expect(useKey(22)).rejects.toMatchObject({ name: 'StoreUnavailable' });
      time += MINUTE_MS;
    }
    expect(await findUser(opened.store, ANA)).toEqual(before);
    expect(await useKey(22)).toBe('settled');
    await expect(useKey(23)).rejects.toThrow('changes keys too often');
  });

  test('at the limit, the current key, a new node, a password reset and other users still work', async () => {
    await exhaustLimit();
    expect(await useKey(21)).toBe('settled');
    await opened.store.unassignUser({ service, email: ANA });
    expect(await useKey(21)).toBe('settled');
    expect(await useKey(22, { generation: 22 })).toBe('settled');
    for (const key of [1, 2]) expect(await useKey(key, { email: 'ben@accounts.example' })).toBe('settled');
  });

  test('failed attempts at one change count once', async () => {
    await useKey(1);
    await opened.store.unassignUser({ service, email: ANA });
    await opened.store.updateNode(service, { node, closed: true });
    for (let attempt = 0; attempt < 30; attempt += 1) expect(await useKey(2)).toBe('no-capacity');
    await opened.store.updateNode(service, { node, closed: false });
    expect([await useKey(2), await useKey(3)]).toEqual(['settled', 'settled']);
  });
});
