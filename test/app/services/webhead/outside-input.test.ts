/** Names, nesting and request rates that a client chooses, through the API. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { bySession, signedClient } from '../../../support/signed-client.ts';

let accounts: AccountsService;
beforeAll(async () => {
  accounts = await startAccountsService({ limits: true, remote: true });
});
afterAll(() => accounts.close());

async function signUp() {
  const { call, create } = signedClient(() => accounts);
  const signed = bySession((await create()).token);
  return {
    get: (path: string) => call('GET', path, { signed }),
    post: (path: string, body: object | string) => call('POST', path, { body, signed }),
  };
}

const registration = (commands: string) => `{"name":"Phone","type":"mobile","availableCommands":${commands}}`;

test('commands may be named __proto__ and constructor, and only registered ones can be invoked', async () => {
  const { get, post } = await signUp();
  const commands = '{"__proto__":"a","constructor":"b"}';
  const { id: target } = (await post('/v1/account/device', registration(commands))).body;
  expect(JSON.stringify((await get('/v1/account/devices')).body[0].availableCommands)).toBe(commands);
  const invoke = async (command: string) =>
    (await post('/v1/account/devices/invoke_command', { target, command, payload: {} })).status;
  expect([await invoke('__proto__'), await invoke('constructor'), await invoke('toString')]).toEqual([200, 200, 400]);
});

test.each(['{"__proto__":{"a":1}}', '{"a":1}', `{"${'n'.repeat(101)}":""}`, '[]', '"a"'])(
  'invalid availableCommands are rejected (%#)',
  async (commands) => {
    const { post } = await signUp();
    expect((await post('/v1/account/device', registration(commands))).body).toMatchObject({ code: 400, errno: 107 });
  },
);

test('a deeply nested command payload is rejected, and the response names the limit', async () => {
  const { post } = await signUp();
  const payload = `{"a":${'['.repeat(5000)}${']'.repeat(5000)}}`;
  const body = `{"target":"${'ab'.repeat(16)}","command":"a","payload":${payload}}`;
  expect((await post('/v1/account/devices/invoke_command', body)).body).toMatchObject({
    code: 400,
    errno: 106,
    message: expect.stringContaining('more than 64 levels'),
  });
});

test("an account's 101st notification in 15 minutes is rejected, and another account's is not", async () => {
  const busy = await signUp();
  const other = await signUp();
  const body = { to: 'all', payload: { version: 1, command: 'fxaccounts:profile_updated' } };
  const notify = async ({ post }: typeof busy) => (await post('/v1/account/devices/notify', body)).status;
  const statuses: number[] = [];
  for (let count = 0; count < 101; count += 1) statuses.push(await notify(busy));
  expect(statuses).toEqual([...Array.from({ length: 100 }, () => 200), 429]);
  expect(await notify(other)).toBe(200);
});
