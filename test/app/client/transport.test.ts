/** Tests the client's retries and error handling against a real service with a fake clock. */

import { randomBytes } from 'node:crypto';
import { createServer, type RequestListener } from 'node:http';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { type AccountsClientOptions, createAccountsClient } from '../../../app/client/client.ts';
import { NetworkError } from '../../../app/client/errors.ts';
import { StretcherBusy } from '../../../app/services/webhead/stretcher/client.ts';
import { type AccountsService, startAccountsService } from '../../support/accounts-service.ts';
import { PUBLIC_URL } from '../../support/store-fixture.ts';

const PASSWORD = 'pässwörd';
const address = () => `${randomBytes(6).toString('hex')}@example.org`;

let accounts: AccountsService;
/** The paths requested in the current test. */
let requestedPaths: string[] = [];
let waits: number[] = [];

beforeAll(async () => {
  accounts = await startAccountsService({ hawkSkewSeconds: 60, limits: true, development: true });
});
afterAll(() => accounts.close());
afterEach(() => {
  requestedPaths = [];
  waits = [];
});

/** Creates a client for the in-process service. Its retry delays advance the fake clock. */
const clientOf = (options: Partial<AccountsClientOptions> = {}) =>
  createAccountsClient({
    url: PUBLIC_URL,
    fetch: async (input, init) => {
      const { pathname, search } = new URL(String(input));
      requestedPaths.push(pathname);
      const { statusCode, body } = await accounts.app.inject({
        method: init?.method === 'POST' ? 'POST' : 'GET',
        url: pathname + search,
        headers: init?.headers as Record<string, string>,
        ...(typeof init?.body === 'string' ? { payload: init.body } : {}),
      });
      return new Response(body, { status: statusCode });
    },
    now: () => accounts.fixture.clock.now,
    pause: async (ms) => {
      waits.push(ms);
      accounts.fixture.clock.now += ms;
    },
    ...options,
  });

const signUp = async (email = address()) => ({
  email,
  ...(await clientOf().createAccount({ email, password: PASSWORD, preVerified: true })),
});

/** Makes the next `times` password hashes fail as busy. */
const makeStretcherBusy = (times: number): void => {
  const { stretcher } = accounts.service;
  const { stretch } = stretcher;
  let left = times;
  Object.assign(stretcher, {
    stretch: async (...parameters: Parameters<typeof stretch>) => {
      if (left === 0) {
        Object.assign(stretcher, { stretch });
        return stretch(...parameters);
      }
      left -= 1;
      throw new StretcherBusy('busy for a test');
    },
  });
};

describe('a client whose clock is wrong', () => {
  test.each([-3_600_000, 3_600_000])(
    'by %i ms adopts the server time, retries once and keeps the offset',
    async (wrongMs) => {
      const { sessionToken, email } = await signUp();
      requestedPaths = [];
      const client = clientOf({ now: () => accounts.fixture.clock.now + wrongMs });
      expect(await client.emailStatus(sessionToken)).toMatchObject({ email, verified: true });
      expect(requestedPaths).toEqual(['/v1/recovery_email/status', '/v1/recovery_email/status']);
      await client.sessionStatus(sessionToken);
      expect(requestedPaths).toHaveLength(3);
    },
  );

  test('and keeps jumping fails after one retry', async () => {
    const { sessionToken } = await signUp();
    requestedPaths = [];
    let clockReads = 0;
    const now = () => {
      clockReads += 1;
      return accounts.fixture.clock.now + clockReads * 3_600_000;
    };
    await expect(clientOf({ now }).emailStatus(sessionToken)).rejects.toMatchObject({ errno: 111 });
    expect(requestedPaths).toHaveLength(2);
  });
});

describe('a throttled client', () => {
  test('retries a login after the requested delay', async () => {
    const { email, uid } = await signUp();
    makeStretcherBusy(2);
    expect(await clientOf().login({ email, password: PASSWORD })).toMatchObject({ uid });
    expect(waits).toEqual([5000, 5000]);
  });

  test('stops after the maximum number of retries', async () => {
    const { email } = await signUp();
    requestedPaths = [];
    makeStretcherBusy(3);
    const login = clientOf({ retriesMax: 2 }).login({ email, password: PASSWORD });
    await expect(login).rejects.toMatchObject({ errno: 201, statusCode: 503, extras: { retryAfter: 5 } });
    expect(requestedPaths).toHaveLength(3);
  });

  test('does not retry account creation, which may have succeeded', async () => {
    makeStretcherBusy(1);
    const created = clientOf().createAccount({ email: address(), password: PASSWORD });
    await expect(created).rejects.toMatchObject({ errno: 201 });
    expect(requestedPaths).toEqual(['/v1/account/create']);
    expect(waits).toEqual([]);
  });

  test('fails immediately if the requested delay is 15 minutes', async () => {
    const client = clientOf();
    const send = () => client.accountExists(address());
    for (let times = 0; times < 5; times += 1) expect(await send()).toBe(false);
    await expect(send()).rejects.toMatchObject({ errno: 114, statusCode: 429, extras: { retryAfter: 900 } });
    expect(waits).toEqual([]);
  });

  test('waits 15 minutes if its configuration allows', async () => {
    expect(await clientOf({ retryAfterMsMax: 900_000 }).accountExists(address())).toBe(false);
    expect(waits).toEqual([900_000]);
  });
});

describe('an API error', () => {
  test('has an errno, a name and extra fields', async () => {
    const { email } = await signUp();
    const error = await clientOf()
      .login({ email, password: 'another' })
      .catch((caught: unknown) => caught);
    expect(error).toMatchObject({ name: 'AccountsError', errno: 103, statusCode: 400, extras: { email } });
    expect(String(error)).toBe('AccountsError: Incorrect password');
  });

  test('for incorrect email case triggers a retry with the stored spelling', async () => {
    const { email, uid } = await signUp();
    requestedPaths = [];
    expect(await clientOf().login({ email: email.toUpperCase(), password: PASSWORD })).toMatchObject({ uid });
    expect(requestedPaths).toEqual(['/v1/account/login', '/v1/account/login']);
    await clientOf().destroyAccount({ email: email.toUpperCase(), password: PASSWORD });
    await expect(clientOf().login({ email, password: PASSWORD })).rejects.toMatchObject({ errno: 102 });
  });

  test('for a request signed for another host is a bad MAC', async () => {
    const { sessionToken } = await signUp();
    const client = createAccountsClient({
      url: 'http://elsewhere.example:9000',
      now: () => accounts.fixture.clock.now,
      fetch: async (input, init) => {
        const { statusCode, body } = await accounts.app.inject({
          url: new URL(String(input)).pathname,
          headers: init?.headers as Record<string, string>,
        });
        return new Response(body, { status: statusCode });
      },
    });
    await expect(client.sessionStatus(sessionToken)).rejects.toMatchObject({ errno: 109 });
  });
});

describe('NetworkError', () => {
  /** Sends a request to a temporary local server. */
  const send = async (listener: RequestListener, options: Partial<AccountsClientOptions> = {}) => {
    const server = createServer(listener);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const bound = server.address();
    const url = `http://127.0.0.1:${typeof bound === 'object' && bound !== null ? bound.port : 0}`;
    try {
      return await createAccountsClient({ url, ...options }).supportDocument();
    } finally {
      server.closeAllConnections();
      server.close();
    }
  };

  test('is thrown for a proxy error page', () =>
    expect(send((_request, response) => response.writeHead(502).end('<html>'))).rejects.toThrow(NetworkError));

  test('is thrown for JSON without an errno', () =>
    expect(send((_request, response) => response.writeHead(502).end('{"message":"no"}'))).rejects.toThrow(
      'the response had status 502 but no errno',
    ));

  test('is thrown for a redirect, which is not followed', () =>
    expect(send((_request, response) => response.writeHead(302, { location: '/elsewhere' }).end())).rejects.toThrow(
      NetworkError,
    ));

  test('is thrown on timeout', () =>
    expect(send(() => undefined, { timeoutMs: 50 })).rejects.toThrow('the service did not respond'));

  test('is thrown for a truncated response', () =>
    expect(
      send((_request, response) => response.writeHead(200, { 'content-length': 100 }).write('{'), { timeoutMs: 50 }),
    ).rejects.toThrow(NetworkError));

  test('is thrown if the connection is refused', () =>
    expect(createAccountsClient({ url: 'http://127.0.0.1:1' }).supportDocument()).rejects.toThrow(NetworkError));
});
