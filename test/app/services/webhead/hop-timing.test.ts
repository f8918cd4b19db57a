/** `x-timing: hop` reports the time between webhead and keysigner, without the time spent in the keysigner. */

import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { createKeysignerClient } from '../../../../app/services/keysigner/client.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { REQUEST } from '../../../support/keysigner.ts';
import { signUp } from '../../../support/signed-in-clients.ts';
import { proofOf, SILENT } from '../../../support/store-fixture.ts';

const PATH = '/v1/certificate/sign';
const PUBLIC_KEY = { algorithm: 'RS', n: '1234567890', e: '65537' } as const;

let accounts: AccountsService;
beforeAll(async () => {
  accounts = await startAccountsService();
});
afterAll(() => accounts.close());
afterEach(() => void jest.restoreAllMocks());

async function sign(headers: Readonly<Record<string, string>>) {
  const { owner } = await signUp(accounts);
  const payload = JSON.stringify({ publicKey: PUBLIC_KEY, duration: 60_000 });
  const { authorization } = proofOf('sessionToken', owner, 'POST', PATH, payload);
  return accounts.app.inject({
    method: 'POST',
    url: PATH,
    headers: { ...headers, authorization, 'content-type': 'application/json' },
    payload,
  });
}

test('a request that asks for the hop gets it in Server-Timing, and nothing more in the body', async () => {
  const response = await sign({ 'x-timing': 'hop' });
  expect(response.headers['server-timing']).toMatch(/^hop;dur=\d+\.\d{3}$/);
  expect(response.json()).toEqual({ cert: expect.any(String) });
});

test.each([{}, { 'x-timing': 'all' }])('a request with the headers %j gets no Server-Timing', async (headers) => {
  const response = await sign(headers as Record<string, string>);
  expect(response.statusCode).toBe(200);
  expect(response.headers).not.toHaveProperty('server-timing');
});

/** Asks a keysigner whose response arrives after 12 ms on a fake clock. */
function signTimed(body: object) {
  let clock = 1000;
  jest.spyOn(performance, 'now').mockImplementation(() => clock);
  const respond = async () => {
    clock += 12;
    return { statusCode: 200, body };
  };
  const caller = { call: respond, get: respond, close: async () => undefined };
  const client = createKeysignerClient({
    caller,
    certificateCaller: caller,
    signaturesMax: 1,
    now: () => 0,
    log: SILENT,
  });
  return client.signCertificate({ ...REQUEST, publicKey: PUBLIC_KEY }, { isTimed: true });
}

test('the hop excludes the time spent in the keysigner', async () => {
  expect(await signTimed({ cert: 'c', insideMs: 10.5 })).toEqual({ outcome: 'signed', cert: 'c', hopMs: 1.5 });
});

test('an older keysigner, which reports no time, yields a certificate without a hop', async () => {
  expect(await signTimed({ cert: 'c' })).toEqual({ outcome: 'signed', cert: 'c' });
});
