/** Tests the webhead's own verification of access tokens, which the profile and introspection routes rely on. */

import { generateKeyPairSync } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { decodeJwt, SignJWT, UnsecuredJWT } from 'jose';
import { createAccessTokens } from '../../../../app/services/webhead/access-tokens.ts';
import { startAccountsService } from '../../../support/accounts-service.ts';
import { signUp } from '../../../support/signed-in-clients.ts';
import { CONTEXT, PUBLIC_URL } from '../../../support/store-fixture.ts';

const newKeys = () => generateKeyPairSync('rsa', { modulusLength: 2048 });

test('an access token with a wrong key, algorithm, issuer, type, expiry or user is rejected', async () => {
  const accounts = await startAccountsService();
  try {
    const user = await signUp(accounts);
    const claims = decodeJwt((await user.redeem(user.offline, user.owner)).access_token);
    const { publicKey, privateKey } = newKeys();
    const { n = '', e = '' } = publicKey.export({ format: 'jwk' });
    const published = await accounts.service.keysigner.publishedKeys();
    const tokenKeys = published.tokenKeys.map((key) => ({ ...key, kid: 'k1', n, e }));
    const keysigner = { publishedKeys: async () => ({ ...published, tokenKeys }) };
    const { granted } = createAccessTokens({ ...accounts.service, keysigner, issuer: PUBLIC_URL });
    const jwt = (changes = {}, header = {}) =>
      new SignJWT({ ...claims, ...changes }).setProtectedHeader({ alg: 'RS256', typ: 'at+jwt', kid: 'k1', ...header });
    const tokens = {
      valid: await jwt().sign(privateKey),
      otherKey: await jwt().sign(newKeys().privateKey),
      unsigned: new UnsecuredJWT(claims).encode(),
      hmac: await jwt({}, { alg: 'HS256' }).sign(Buffer.from(publicKey.export({ type: 'spki', format: 'pem' }))),
      otherIssuer: await jwt({ iss: 'https://another.example' }).sign(privateKey),
      idToken: await jwt({}, { typ: 'JWT' }).sign(privateKey),
      expired: await jwt({ exp: accounts.fixture.clock.now / 1000 }).sign(privateKey),
      otherUser: await jwt({ sub: '00'.repeat(16) }).sign(privateKey),
    };
    const accepted: string[] = [];
    for (const [name, token] of Object.entries(tokens)) if (await granted(token, CONTEXT)) accepted.push(name);
    expect(accepted).toEqual(['valid']);
  } finally {
    await accounts.close();
  }
});

test('an access token that was accepted is rejected once its key is withdrawn, it expires or its session ends', async () => {
  const accounts = await startAccountsService();
  try {
    const user = await signUp(accounts);
    const { access_token: token } = await user.redeem(user.offline, user.owner);
    const { keysigner, reader } = accounts.service;
    const published = await keysigner.publishedKeys();
    const { n = '' } = newKeys().publicKey.export({ format: 'jwk' });
    const expiresAt = accounts.fixture.clock.now + 21_600_000;
    const valid = { tokenKeys: published.tokenKeys, now: expiresAt - 1, hasSession: true };
    let state = valid;
    const { granted } = createAccessTokens({
      ...accounts.service,
      issuer: PUBLIC_URL,
      now: () => state.now,
      keysigner: { publishedKeys: async () => ({ ...published, tokenKeys: state.tokenKeys }) },
      reader: {
        sessionWithAccount: async (...args) => (state.hasSession ? reader.sessionWithAccount(...args) : undefined),
      },
    });
    for (const change of [
      { tokenKeys: published.tokenKeys.map((key) => ({ ...key, n })) },
      { now: expiresAt },
      { hasSession: false },
    ]) {
      state = valid;
      expect((await granted(token, CONTEXT))?.account.uid).toBe(user.uid);
      state = { ...valid, ...change };
      expect(await granted(token, CONTEXT)).toBeUndefined();
    }
  } finally {
    await accounts.close();
  }
});
