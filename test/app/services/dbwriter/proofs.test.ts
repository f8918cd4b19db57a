/** Tests that the dbwriter requires the client's own credential, and that its HTTP server rejects invalid commands. */

import { randomBytes } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { type AccountWriter, COMMANDS, type CommandInput } from '../../../../app/dbwriter-protocol/table.ts';
import { writeHawkHeader } from '../../../../app/platform/hawk/header.ts';
import { hawkMac, hawkPayloadHash } from '../../../../app/platform/hawk/mac.ts';
import { handleBounce } from '../../../../app/services/dbwriter/bounces.ts';
import { checkPassword } from '../../../../app/services/dbwriter/commands/account-secrets.ts';
import { createDbwriterServer, defineCaller } from '../../../../app/services/dbwriter/server.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import {
  CONTEXT,
  openStoreFixture,
  proofOf,
  SILENT,
  type StoreFixture,
  stretched,
  TEST_KEYRING,
} from '../../../support/store-fixture.ts';

const EMAIL = 'somebody@example.org';
const SECRET = { id: 'webhead-1', key: 'cd'.repeat(32) };
const DBWRITER_URL = 'http://dbwriter.internal:8080';

let fixture: StoreFixture;
beforeEach(async () => {
  fixture = await openStoreFixture();
});
afterEach(() => fixture.close());

const signUp = async (changes: Partial<CommandInput<'createAccount'>> = {}) => {
  const password = await stretched('secret');
  const input = { email: EMAIL, password, preVerified: true, wantsKeys: true, mail: {}, request: CONTEXT, ...changes };
  const created = await fixture.writer.createAccount(input);
  if (created.outcome !== 'created') throw new Error(created.outcome);
  return { ...created, password, token: created.session.sessionToken };
};

describe('a forwarded credential', () => {
  test('is rejected for another route, method or path', async () => {
    const { token } = await signUp();
    const device = { name: 'a', type: 'b' };
    const elsewhere = proofOf('sessionToken', token, 'POST', '/v1/session/destroy');
    expect(await fixture.writer.putDevice({ proof: elsewhere, device, request: CONTEXT })).toEqual({
      outcome: 'invalid-token',
    });
    const right = proofOf('sessionToken', token, 'POST', '/v1/account/device');
    expect(await fixture.writer.putDevice({ proof: { ...right, method: 'GET' }, device, request: CONTEXT })).toEqual({
      outcome: 'invalid-token',
    });
    expect(
      await fixture.writer.putDevice({ proof: { ...right, path: '/v1/account/device?x' }, device, request: CONTEXT }),
    ).toEqual({
      outcome: 'invalid-token',
    });
    expect((await fixture.writer.putDevice({ proof: right, device, request: CONTEXT })).outcome).toBe('registered');
  });

  test('is rejected for an unknown token or the wrong token kind', async () => {
    const { session } = await signUp();
    const asSession = proofOf('sessionToken', session.keyFetchToken ?? '', 'GET', '/v1/account/keys');
    const unknown = proofOf('keyFetchToken', randomBytes(32).toString('hex'), 'GET', '/v1/account/keys');
    for (const proof of [asSession, unknown])
      expect(await fixture.writer.fetchKeys({ proof, request: CONTEXT })).toEqual({ outcome: 'invalid-token' });
  });

  test('with a modified header is rejected without throwing', async () => {
    const { token } = await signUp();
    const { authorization } = proofOf('sessionToken', token, 'POST', '/v1/session/destroy');
    await fc.assert(
      fc.property(
        fc.nat(authorization.length - 1),
        fc.constantFrom('A', '0', '"', '=', ' '),
        async (index, character) => {
          const changed = authorization.slice(0, index) + character + authorization.slice(index + 1);
          // The hex id is case-insensitive, as clients expect.
          fc.pre(changed.toLowerCase() !== authorization.toLowerCase());
          const proof = { authorization: changed, method: 'POST', path: '/v1/session/destroy' } as const;
          expect(await fixture.writer.destroySession({ proof, request: CONTEXT })).toEqual({
            outcome: 'invalid-token',
          });
        },
      ),
      { numRuns: 300 },
    );
  });
});

describe('a password', () => {
  test('hashed with another salt or version returns password-moved', async () => {
    const { uid, password } = await signUp();
    const account = await fixture.store.sealedAccountByUid(uid, CONTEXT);
    if (account === undefined) throw new Error('no account');
    expect(checkPassword(account, password, TEST_KEYRING).outcome).toBe('correct-password');
    expect(checkPassword(account, { ...password, verifyHash: '00'.repeat(32) }, TEST_KEYRING).outcome).toBe(
      'wrong-password',
    );
    expect(checkPassword(account, { ...password, authSalt: '00'.repeat(32) }, TEST_KEYRING).outcome).toBe(
      'password-moved',
    );
    expect(checkPassword(account, { ...password, verifierVersion: 2 }, TEST_KEYRING).outcome).toBe('password-moved');
  });

  test('is never accepted after a forced reset, whatever salt the webhead sends', async () => {
    const { uid, password } = await signUp();
    const account = await fixture.store.sealedAccountByUid(uid, CONTEXT);
    if (account === undefined) throw new Error('no account');
    const authSalt = 'f'.repeat(64);
    expect(checkPassword({ ...account, authSalt }, { ...password, authSalt }, TEST_KEYRING).outcome).toBe(
      'password-moved',
    );
  });

  test('is rejected for a locked account even if correct', async () => {
    const { uid, password } = await signUp();
    const evidence = { uid, email: EMAIL, password, request: CONTEXT };
    expect((await fixture.writer.lockAccount(evidence)).outcome).toBe('locked');
    expect((await fixture.writer.login({ ...evidence, wantsKeys: false })).outcome).toBe('locked');
    expect((await fixture.writer.destroyAccount(evidence)).outcome).toBe('locked');
    expect((await fixture.writer.startPasswordChange(evidence)).outcome).toBe('locked');
    await fixture.writer.sendUnlockCode({ uid, mail: {}, request: CONTEXT });
    const mail = fixture.mails.at(-1);
    if (mail?.kind !== 'unlock-account') throw new Error('no mail');
    expect((await fixture.writer.unlockAccount({ uid, code: '00'.repeat(16), request: CONTEXT })).outcome).toBe(
      'wrong-code',
    );
    expect((await fixture.writer.unlockAccount({ uid, code: mail.code, request: CONTEXT })).outcome).toBe('unlocked');
    expect((await fixture.writer.login({ ...evidence, wantsKeys: false })).outcome).toBe('session');
  });
});

test('production rejects test-only options', async () => {
  const production = await openStoreFixture({ development: false });
  const input = {
    email: EMAIL,
    password: { ...(await stretched('x')), verifierVersion: 2 as const },
    preVerified: true,
    wantsKeys: false,
    mail: {},
    request: CONTEXT,
  };
  await expect(production.writer.createAccount(input)).rejects.toThrow('preVerified');
  await expect(production.writer.createAccount({ ...input, preVerified: false, sessionCreatedAt: 5 })).rejects.toThrow(
    'sessionCreatedAt',
  );
  await expect(
    production.writer.createAccount({ ...input, preVerified: false, password: await stretched('x') }),
  ).rejects.toThrow('verifierVersion');
  await production.close();
});

test('a bounce deletes an unverified account but not a verified one', async () => {
  await signUp({ email: 'new@example.org', preVerified: false });
  await signUp();
  const deps = { store: fixture.store, now: () => fixture.clock.now, log: SILENT };
  for (const email of ['NEW@example.org', EMAIL, 'nobody@example.org'])
    await handleBounce({ kind: 'bounce', email }, deps);
  expect(await fixture.reader.accountByEmail('new@example.org', CONTEXT)).toBeUndefined();
  expect(await fixture.reader.accountByEmail(EMAIL, CONTEXT)).toMatchObject({ email: EMAIL, verified: true });
});

describe('the HTTP server', () => {
  const callers = (commands: AccountWriter) => ({
    webhead: defineCaller(COMMANDS, { commands, secrets: { current: SECRET } }),
  });
  const serve = (options: Partial<Parameters<typeof createDbwriterServer>[0]> = {}) =>
    createDbwriterServer({
      log: SILENT,
      callers: callers(fixture.writer),
      url: DBWRITER_URL,
      ping: () => fixture.store.ping(),
      writesMax: 10,
      now: () => fixture.clock.now,
      drainMs: 0,
      ...options,
    });
  const send = async (app: ReturnType<typeof serve>, url: string, payload: string) => {
    const ts = Math.floor(fixture.clock.now / 1000);
    const hash = hawkPayloadHash('application/json', payload);
    const mac = hawkMac(Buffer.from(SECRET.key, 'hex'), {
      ts,
      nonce: 'n',
      method: 'POST',
      resource: url,
      host: 'dbwriter.internal',
      port: 8080,
      hash,
    });
    const headers = {
      authorization: writeHawkHeader({ id: SECRET.id, ts, nonce: 'n', hash, mac }),
      'content-type': 'application/json',
    };
    return app.inject({ method: 'POST', url, headers, payload });
  };

  test('accepts commands only from authenticated webheads', async () => {
    const app = serve();
    expect((await app.inject({ method: 'POST', url: '/v1/commands/ban', payload: { email: EMAIL } })).statusCode).toBe(
      401,
    );
    expect((await send(app, '/v1/commands/ban', JSON.stringify({ email: EMAIL }))).json()).toEqual({
      outcome: 'banned',
    });
    expect((await send(app, '/v1/commands/constructor', '{}')).statusCode).toBe(404);
  });

  test('names an invalid field without echoing its value', async () => {
    const response = await send(serve(), '/v1/commands/login', JSON.stringify({ uid: 'hunter2' }));
    expect(response.statusCode).toBe(400);
    expect(response.body).toContain('uid');
    expect(response.body).not.toContain('hunter2');
  });

  test('never returns 500 for arbitrary JSON', async () => {
    const app = serve();
    await fc.assert(
      fc.property(fc.constantFrom(...Object.keys(COMMANDS)), fc.json(), async (name, payload) => {
        expect((await send(app, `/v1/commands/${name}`, payload)).statusCode).toBe(
          name === 'ban' && payload === '{}' ? 200 : 400,
        );
      }),
      { numRuns: 300 },
    );
  });

  test('returns 503 with Retry-After for a store outage or overload, and a generic 500 for unexpected errors', async () => {
    const failing = (error: Error) =>
      serve({ callers: callers({ ...fixture.writer, ban: () => Promise.reject(error) }) });
    const gone = await send(failing(new StoreUnavailable('gone')), '/v1/commands/ban', '{}');
    expect([gone.statusCode, gone.headers['retry-after']]).toEqual([503, '5']);
    const unknown = await send(failing(new Error('a secret detail')), '/v1/commands/ban', '{}');
    expect([unknown.statusCode, unknown.body]).toEqual([500, '{"error":"internal error"}']);
    const full = await send(serve({ writesMax: 0 }), '/v1/commands/ban', '{}');
    expect([full.statusCode, full.headers['retry-after']]).toEqual([503, '5']);
  });
});
