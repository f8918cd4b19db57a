/** The dbwriter's log says what happened to an account, and which requests came from one client. */

import { expect, test } from '@jest/globals';
import { pino } from 'pino';
import { startLimitedService } from '../../../support/account-requests.ts';
import { bearer } from '../../../support/bearer-fetch.ts';

test("each command on an account is logged with its uid and a hash of the client's address", async () => {
  const lines: Record<string, string>[] = [];
  const service = await startLimitedService({ log: pino({}, { write: (line) => void lines.push(JSON.parse(line)) }) });
  const [owner, stranger] = [service.from('192.0.2.1'), service.from('192.0.2.2')];
  const credentials = { email: 'ana@example.org', authPW: 'ab'.repeat(32) };
  const { uid } = await owner('/account/create', { ...credentials, preVerified: true });
  await stranger('/account/login', { ...credentials, authPW: '00'.repeat(32) });
  await stranger('/password/forgot/send_code', credentials);
  const { sessionToken } = await owner('/account/login', credentials);
  await owner('/session/destroy', {}, bearer('sessionToken', sessionToken));
  await owner('/account/destroy', credentials);
  await service.close();

  const own = lines.filter((line) => line['uid'] === uid);
  const [ownerHash, strangerHash] = own.map((line) => line['client']);
  expect(own.map(({ command, outcome, client }) => [command, outcome, client])).toEqual([
    ['createAccount', 'created', ownerHash],
    ['login', 'wrong-password', strangerHash],
    ['sendForgotCode', 'sent', strangerHash],
    ['login', expect.any(String), ownerHash],
    ['destroySession', expect.any(String), ownerHash],
    ['destroyAccount', 'destroyed', ownerHash],
  ]);
  expect(ownerHash).toMatch(/^[0-9a-f]{16}$/);
  expect(strangerHash).not.toBe(ownerHash);
  expect(JSON.stringify(lines)).not.toContain('192.0.2.');
});
