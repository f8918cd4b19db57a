/** Tests attached clients, the devices of OAuth clients, and device commands. */

import { expect, test } from '@jest/globals';
import { bearer, DESKTOP, PASSWORD, redemption, signedBy, useOAuthClient } from '../../../support/oauth-client.ts';

const { accounts, client, user, post, get, codeOf } = useOAuthClient();

type CommandsResponse = {
  readonly index: number;
  readonly last: boolean;
  readonly messages: readonly { readonly index: number }[];
};

test('all attached clients are listed and can be signed out', async () => {
  const granted = await post('/v1/token', redemption(await codeOf()));
  const other = await client.login({ email: user.email, password: PASSWORD });
  await client.putDevice(other.sessionToken, { name: 'Laptop', type: 'desktop' });
  const listed = await client.attachedClients(user.sessionToken);
  expect(listed.map(({ name, isCurrentSession }) => [name, isCurrentSession]).sort()).toEqual(
    [
      ['Firefox', false],
      ['Laptop', false],
      [null, true],
    ].sort(),
  );
  for (const one of listed.filter(({ isCurrentSession }) => !isCurrentSession))
    await client.endAttachedClient(user.sessionToken, one);
  expect(await client.attachedClients(user.sessionToken)).toHaveLength(1);
  await expect(client.sessionStatus(other.sessionToken)).rejects.toMatchObject({ errno: 110 });
  const refreshed = { grant_type: 'refresh_token', client_id: DESKTOP, refresh_token: granted['refresh_token'] };
  expect(await post('/v1/token', refreshed)).toMatchObject({ status: 401, errno: 110 });
});

test('a mobile client updates its device without an id and always gets the full device back', async () => {
  const { refresh_token: token } = await post('/v1/token', redemption(await codeOf()));
  const put = (members: object) => post('/v1/account/device', members, bearer(token));
  // Firefox for Android rejects a device that lacks any of these fields.
  const whole = { name: 'Telephone', type: 'mobile', availableCommands: {}, pushEndpointExpired: false };
  const { id, ...registered } = await put({ name: 'Telephone', type: 'mobile' });
  expect(registered).toEqual(expect.objectContaining({ status: 200, ...whole }));
  const availableCommands = { 'https://identity.mozilla.com/cmd/open-uri': 'its key' };
  expect(await put({ availableCommands })).toMatchObject({ status: 200, ...whole, id, availableCommands });
  expect(await put({ name: 'Phone' })).toMatchObject({ status: 200, ...whole, id, name: 'Phone', availableCommands });
  expect(await put({ name: 'Telephone', type: 'mobile' })).toMatchObject({ status: 200, id, availableCommands });
  const listed = await get('/v1/account/devices', bearer(token));
  expect(listed).toMatchObject([{ ...whole, id, availableCommands, isCurrentDevice: true }]);
  expect(listed).toHaveProperty('0.location', {});
});

test('a refresh token without a Sync scope cannot manage devices', async () => {
  const device = await client.putDevice(user.sessionToken, { name: 'Laptop', type: 'desktop' });
  const granted = await post('/v1/token', redemption(await codeOf({ scope: 'profile' })));
  const { refresh_token: token } = granted;
  expect(await post('/v1/account/device/destroy', { id: device.id }, bearer(token))).toMatchObject({ errno: 110 });
  expect(await post('/v1/account/device', { name: 'Notes', type: 'web' }, bearer(token))).toMatchObject({ errno: 110 });
  expect(await client.devices(user.sessionToken)).toHaveLength(1);
});

test('a supported device command is queued and can be fetched again', async () => {
  const openUri = 'https://identity.mozilla.com/cmd/open-uri';
  const device = async (name: string, availableCommands: object) => {
    const { refresh_token: token } = await post('/v1/token', redemption(await codeOf()));
    const { id } = await post('/v1/account/device', { name, type: 'mobile', availableCommands }, bearer(token));
    return { token, id };
  };
  const sender = await device('Telephone', {});
  const receiver = await device('Tablet', { [openUri]: 'its key' });
  const send = (target: unknown, command: string, payload: object) =>
    post('/v1/account/devices/invoke_command', { target, command, payload }, bearer(sender.token));
  const take = (query: string) => get(`/v1/account/device/commands${query}`, bearer(receiver.token));
  expect(await take('?index=0')).toEqual({ index: 0, last: true, messages: [] });
  for (const tab of ['one', 'two']) expect(await send(receiver.id, openUri, { tab })).toEqual({ status: 200 });
  const told = (index: number, tab: string) => ({
    index,
    data: { command: openUri, payload: { tab }, sender: sender.id },
  });
  expect(await take('?index=0&limit=1')).toEqual({ index: 1, last: false, messages: [told(1, 'one')] });
  expect(await take('?index=1')).toMatchObject({ last: true, messages: expect.arrayContaining([told(2, 'two')]) });
  expect(await send(receiver.id, 'another command', {})).toMatchObject({ status: 400, errno: 157 });
  expect(await send(sender.id, openUri, {})).toMatchObject({ status: 400, errno: 157 });
  expect(await send('ab'.repeat(16), openUri, {})).toMatchObject({ status: 400, errno: 123 });
});

/** Registers a device that accepts commands. @returns its id */
const addDevice = async (token: string) => {
  const path = '/v1/account/device';
  const device = { name: 'Laptop', type: 'desktop', availableCommands: { open: 'its key' } };
  return String((await post(path, device, signedBy(token, 'POST', path)))['id']);
};

test('a large command queue is delivered over several responses', async () => {
  const deviceId = await addDevice(user.sessionToken);
  const payload = JSON.stringify({ text: '€'.repeat(15_000) });
  const message = {
    uid: user.uid,
    deviceId,
    command: 'open',
    payload,
    sender: null,
    createdAt: accounts().fixture.clock.now,
  };
  for (let sent = 0; sent < 40; sent += 1) await accounts().fixture.store.addDeviceCommand(message);
  const received = new Set<number>();
  for (let answer: CommandsResponse = { index: 0, last: false, messages: [] }; !answer.last;) {
    const path = `/v1/account/device/commands?index=${answer.index + 1}`;
    answer = (await get(path, signedBy(user.sessionToken, 'GET', path))) as CommandsResponse;
    for (const { index } of answer.messages) received.add(index);
  }
  expect(received.size).toBe(40);
});

test('an unverified account cannot send device commands', async () => {
  const fresh = await client.createAccount({ email: `new-${user.email}`, password: PASSWORD });
  const target = await addDevice(fresh.sessionToken);
  const path = '/v1/account/devices/invoke_command';
  const sent = await post(path, { target, command: 'open', payload: {} }, signedBy(fresh.sessionToken, 'POST', path));
  expect(sent).toMatchObject({ errno: 104 });
});
