/** Tests that a copy of the SQLite files contains no usable token, verifier, key or code. */

import { readFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { openHawkKey, openWithKeyring, SealBroken, storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import { deriveToken } from '../../../app/domain/accounts/tokens.ts';
import { runAccountLifecycle, secretsIn } from '../../support/account-lifecycle.ts';
import { CONTEXT, openEmbeddedBacking, openStoreFixture, type StoreFixture } from '../../support/store-fixture.ts';

const EMAIL = 'Somebody@Example.org';
let file: string;
let fixture: StoreFixture;
beforeEach(async () => {
  const backing = await openEmbeddedBacking();
  ({ file } = backing);
  fixture = await openStoreFixture({ backing });
});
afterEach(() => fixture.close());

test('the database files contain no account secret in any encoding', async () => {
  const { secrets, uid } = await runAccountLifecycle(fixture, EMAIL);
  expect(secrets.size).toBeGreaterThan(40);
  fixture.transport.gone = true;
  const sent = await fixture.writer.sendForgotCode({ email: EMAIL, mail: {}, request: CONTEXT });
  if (sent.outcome !== 'sent') throw new Error(sent.outcome);
  secrets.set('token in a mail that waits', Buffer.from(sent.passwordForgotToken, 'hex'));
  await fixture.queue.stop();
  expect(await fixture.store.mailFailedAt({ uid, kind: 'reset-password' })).toBe(fixture.clock.now);
  const files = [file, `${file}-wal`];
  const dump = Buffer.concat(await Promise.all(files.map((path) => readFile(path))));
  // Positive control: a plaintext value must be found.
  expect(secretsIn(dump, new Map([['e-mail', Buffer.from(EMAIL)]]))).toEqual(['e-mail']);
  expect(secretsIn(dump, secrets)).toEqual([]);
});

test('a row cannot be decrypted with stored values or with another keyring', async () => {
  const { uid, sessionToken } = await runAccountLifecycle(fixture, EMAIL);
  const tokenId = deriveToken('sessionToken', Buffer.from(sessionToken, 'hex')).tokenId.toString('hex');
  const found = await fixture.reader.sessionWithAccount(storedTokenId(tokenId), CONTEXT);
  if (found === undefined) throw new Error('no session');
  const { sealedHawkKey, storedId } = found.token;
  expect(() => openHawkKey(sealedHawkKey, storedId)).toThrow(SealBroken);
  expect(openHawkKey(sealedHawkKey, tokenId)).toHaveLength(32);
  const sealed = await fixture.store.sealedAccountByUid(uid, CONTEXT);
  if (sealed === undefined) throw new Error('no account');
  const keyring = { currentKeyId: 'a', keys: new Map([['a', Buffer.alloc(32, 8)]]) };
  const context = `secrets:${uid}:${sealed.generation}`;
  expect(() => openWithKeyring(sealed.sealedSecrets, { keyring, context })).toThrow(SealBroken);
});
