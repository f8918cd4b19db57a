/** Tests the storage service's token and Hawk authentication, including behind proxies. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import {
  authorizationOf,
  NODE,
  openStorageService,
  SECRET,
  START,
  type StorageService,
  tokenOf,
} from './support/storage-service.ts';

const OTHER_SECRET = 'fedcba9876543210fedcba9876543210';
const PATH = '/1.5/7/info/collections';
const SIGNED = { method: 'GET', resource: PATH } as const;

let service: StorageService | undefined;
afterEach(async () => {
  await service?.close();
  service = undefined;
});

function open(options: Parameters<typeof openStorageService>[0] = {}): StorageService {
  service = openStorageService(options);
  return service;
}

/** Requests user 7's collections and returns the status code. */
async function statusOf({ app }: StorageService, authorization: string | undefined, url = PATH): Promise<number> {
  const headers = authorization === undefined ? {} : { authorization };
  return (await app.inject({ method: 'GET', url, headers })).statusCode;
}

test('accepts the published test vector', async () => {
  const { app, clock } = open({ node: 'https://storage.example.org' });
  clock.ms = 1_800_000_000_000;
  const id =
    'eyJub2RlIjoiaHR0cHM6Ly9zdG9yYWdlLmV4YW1wbGUub3JnIiwidWlkIjo3LCJleHBpcmVzIjoxOTAwMDAwMDAwLCJzYWx0IjoiYTFiMmMzIn0UVWm5vVdsV5fB0aLgckyowUsfQEZpcUYDKgRyfLB8qw==';
  const mac = 'yeOf1GCmlKGR4FJFt8xgzQv4lMoHZZh0EweE7kJbCgs=';
  const authorization = `Hawk id="${id}", ts="1800000000", nonce="j4h3g2", mac="${mac}"`;
  expect((await app.inject({ method: 'GET', url: PATH, headers: { authorization } })).statusCode).toBe(200);
});

describe('a request is rejected with 401', () => {
  const token = tokenOf({ uid: 7 });
  const signed = authorizationOf(token, SIGNED);
  test.each([
    ['without a signature', undefined, 'no Hawk header'],
    ['with another scheme', 'Bearer abc', 'no Hawk header'],
    ['with a malformed token', authorizationOf({ ...token, id: 'abc' }, SIGNED), 'not signed with a secret'],
    [
      'with a token signed by another secret',
      authorizationOf(tokenOf({ uid: 7 }, OTHER_SECRET), SIGNED),
      'not signed with',
    ],
    ['when the token has expired', authorizationOf(tokenOf({ uid: 7, expires: START / 1000 }), SIGNED), 'expired'],
    [
      "with another node's token",
      authorizationOf(tokenOf({ uid: 7, node: 'https://b.example' }), SIGNED),
      'is for http',
    ],
    ["with another user's token", authorizationOf(tokenOf({ uid: 8 }), SIGNED), 'another user'],
    ['with the token of a lower uid', authorizationOf(tokenOf({ uid: 6 }), SIGNED), 'another user'],
    ['with a uid that is a string', authorizationOf(tokenOf({ uid: '7' }), SIGNED), 'names no user'],
    [
      'with a token without an expiry',
      authorizationOf(tokenOf({ uid: 7, expires: undefined }), SIGNED),
      'names no user',
    ],
    [
      "with a node that extends this node's URL",
      authorizationOf(tokenOf({ uid: 7, node: `${NODE}0` }), SIGNED),
      'is for http',
    ],
    [
      "with another token's key",
      authorizationOf({ ...token, key: tokenOf({ uid: 8 }).key }, SIGNED),
      'the signature does not match',
    ],
    ['with a token without a user', authorizationOf(tokenOf({}), SIGNED), 'names no user'],
    [
      'when another method was signed',
      authorizationOf(token, { ...SIGNED, method: 'PUT' }),
      'the signature does not match',
    ],
    [
      'when another path was signed',
      authorizationOf(token, { ...SIGNED, resource: `${PATH}?` }),
      'the signature does not match',
    ],
    [
      'when another host was signed',
      authorizationOf(token, { ...SIGNED, host: 'b.example' }),
      'the signature does not match',
    ],
    ['when the signature was changed', signed.replace(/mac="./, 'mac="-'), 'the signature does not match'],
  ])('%s, and the reason is logged', async (_, authorization, reason) => {
    const lines: string[] = [];
    const opened = open({ lines });
    expect(await statusOf(opened, authorization)).toBe(401);
    expect(lines.map((line) => JSON.parse(line))).toEqual([
      expect.objectContaining({ statusCode: 401, method: 'GET', reason: expect.stringContaining(reason) }),
    ]);
  });

  test('with the body 0 and a Hawk challenge', async () => {
    const { app } = open();
    const { body, headers } = await app.inject({ method: 'GET', url: PATH });
    expect({ body, asked: headers['www-authenticate'], time: headers['x-weave-timestamp'] }).toEqual({
      body: '0',
      asked: 'Hawk',
      time: '1700000000.00',
    });
  });
});

test.each([
  ['its expiry', { expires: START / 1000 + 600 }],
  ['ten minutes after its password history sign-in', { password_history_at: START }],
  ['its expiry, even if its sign-in lasts longer', { expires: START / 1000 + 600, password_history_at: START + 1000 }],
])('a cached token is accepted until %s', async (_name, claims) => {
  const opened = open();
  const authorization = authorizationOf(tokenOf({ uid: 7, ...claims }), SIGNED);
  const statuses: number[] = [];
  for (const elapsedMs of [0, 599_999, 600_000]) {
    opened.clock.ms = START + elapsedMs;
    statuses.push(await statusOf(opened, authorization));
  }
  expect(statuses).toEqual([200, 200, 401]);
});

test('a cached token still needs the signature of each request, including its query', async () => {
  const opened = open();
  const authorization = authorizationOf(tokenOf({ uid: 7 }), SIGNED);
  expect([await statusOf(opened, authorization), await statusOf(opened, authorization, `${PATH}?a`)]).toEqual([
    200, 401,
  ]);
});

test.each(['GET', 'PUT', 'POST', 'DELETE'] as const)("a %s needs a token of the path's user", async (method) => {
  const { app } = open();
  const url = `/1.5/7/storage/tabs${method === 'POST' ? '' : '/a'}`;
  const authorization = authorizationOf(tokenOf({ uid: 8 }), { method, resource: url });
  for (const headers of [{}, { authorization }])
    expect((await app.inject({ method, url, headers })).statusCode).toBe(401);
});

test('accepts tokens with a fractional expiry and extra fields', async () => {
  const token = tokenOf({ uid: 7, expires: START / 1000 + 0.5, fxa_uid: 'a', hashed_device_id: 'b', new: [1] });
  expect(await statusOf(open(), authorizationOf(token, SIGNED))).toBe(200);
});

test.each([-300_000_000, -3600, 3600, 300_000_000])('accepts a clock skew of %d s', async (seconds) => {
  const ts = START / 1000 + seconds;
  expect(await statusOf(open(), authorizationOf(tokenOf({ uid: 7 }), { ...SIGNED, ts }))).toBe(200);
});

describe('node secrets', () => {
  test('are all accepted', async () => {
    const opened = open();
    opened.secrets.push(OTHER_SECRET);
    for (const secret of [SECRET, OTHER_SECRET])
      expect(await statusOf(opened, authorizationOf(tokenOf({ uid: 7 }, secret), SIGNED))).toBe(200);
  });

  test('are reloaded for a token that none of them has signed', async () => {
    const opened = open();
    opened.secretsReader.renewed = async () => [{ node: NODE, secret: OTHER_SECRET }];
    expect(await statusOf(opened, authorizationOf(tokenOf({ uid: 7 }, OTHER_SECRET), SIGNED))).toBe(200);
  });

  test('are valid only for their own address, also for a cached token', async () => {
    const opened = open();
    const authorization = authorizationOf(tokenOf({ uid: 7 }), SIGNED);
    expect(await statusOf(opened, authorization)).toBe(200);
    opened.secretsReader.current = async () => [
      { node: NODE, secret: OTHER_SECRET },
      { node: `${NODE}/1.5`, secret: SECRET },
    ];
    expect(await statusOf(opened, authorization)).toBe(401);
  });

  test('invalidate their tokens when removed, including cached tokens', async () => {
    const opened = open();
    const authorization = authorizationOf(tokenOf({ uid: 7 }), SIGNED);
    expect(await statusOf(opened, authorization)).toBe(200);
    opened.secrets.splice(0, 1, OTHER_SECRET);
    expect(await statusOf(opened, authorization)).toBe(401);
  });
});

describe("signatures are verified against the node's URL", () => {
  test.each([
    ['https behind a TLS-terminating proxy', 'https://storage.example.org', { host: 'storage.example.org', port: 443 }],
    ['http with the default port', 'http://storage.example.org', { host: 'storage.example.org', port: 80 }],
    ['a mixed-case host name', 'https://Storage.Example.org', { host: 'storage.example.org', port: 443 }],
    ['an IPv6 address as Firefox signs it', 'http://[::1]:8000', { host: '::1', port: 8000 }],
    ['an IPv6 address as phones sign it', 'http://[::1]:8000', { host: '[::1]', port: 8000 }],
  ])('%s', async (_, node, address) => {
    const authorization = authorizationOf(tokenOf({ uid: 7, node }), { ...SIGNED, ...address });
    expect(await statusOf(open({ node }), authorization)).toBe(200);
  });

  test.each([`/sync${PATH}`, PATH])('a node with a path prefix, when the proxy forwards %s', async (url) => {
    const node = `${NODE}/sync`;
    const authorization = authorizationOf(tokenOf({ uid: 7, node }), { ...SIGNED, resource: `/sync${PATH}` });
    expect(await statusOf(open({ node }), authorization, url)).toBe(200);
  });

  test('the Host header is ignored', async () => {
    const { app } = open();
    const headers = { authorization: authorizationOf(tokenOf({ uid: 7 }), SIGNED), host: '127.0.0.1:9' };
    expect((await app.inject({ method: 'GET', url: PATH, headers })).statusCode).toBe(200);
  });
});

describe('a node whose address has changed', () => {
  const earlier = `${NODE}/sync`;
  const later = 'https://storage.example.org';
  beforeEach(() => void open({ node: later, earlierNode: earlier }));

  test('accepts tokens for both the former and the current address', async () => {
    const signed = authorizationOf(tokenOf({ uid: 7, node: earlier }), { ...SIGNED, resource: `/sync${PATH}` });
    for (const url of [`/sync${PATH}`, PATH]) expect(await statusOf(service as StorageService, signed, url)).toBe(200);
    const current = authorizationOf(tokenOf({ uid: 7, node: later }), { ...SIGNED, port: 443 });
    expect(await statusOf(service as StorageService, current)).toBe(200);
  });

  test('verifies each request against the address in its token', async () => {
    const signed = authorizationOf(tokenOf({ uid: 7, node: earlier }), { ...SIGNED, port: 443 });
    expect(await statusOf(service as StorageService, signed)).toBe(401);
  });
});

test('rejections are logged without tokens, keys, records or uids', async () => {
  const lines: string[] = [];
  const { user } = open({ lines });
  const send = user(7);
  const body = [{ id: 'recordA', payload: 'sealed text' }];
  await send('POST', '/storage/bookmarks', { body });
  await send('POST', '/storage/bookmarks', { body: [...body, ...body] });
  await send('POST', '/storage/bookmarks', { body: `${JSON.stringify(body)}]` });
  await send('PUT', '/storage/bookmarks/recordA', { body: { payload: 'sealed text', sortindex: 'recordA' } });
  await send('POST', '/storage/bookmarks?batch=recordA', { body });
  await send('GET', '/storage/bookmarks?ids=recordA,');
  await send('GET', '/storage/bookmarks/recordA', {
    headers: { authorization: authorizationOf(tokenOf({ uid: 8 }), SIGNED) },
  });
  expect(lines).toHaveLength(6);
  expect(lines.join('')).not.toMatch(/recordA|sealed|Hawk id|eyJ|\/7\//);
});
