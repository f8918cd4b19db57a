/** A user whose credentials and security settings are written straight to the store, in any state that a test needs. */

import { randomBytes, randomUUID } from 'node:crypto';
import { sealHawkKey, storedTokenId } from '../../app/domain/accounts/sealing.ts';
import { type Security, sealSecurity } from '../../app/domain/accounts/security.ts';
import { deriveToken, type TokenKind } from '../../app/domain/accounts/tokens.ts';
import { ANDROID_ID, SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import type { OneTimeTokenRecord, SessionRecord } from '../../app/storage/records.ts';
import { deviceOf, sessionOf, tokenOf } from '../app/storage/records.ts';
import { CONTEXT, proofOf, type StoreFixture, stretched } from './store-fixture.ts';

export type CredentialKind = TokenKind | 'refreshToken' | 'pendingSession';
export type CredentialChanges = Partial<SessionRecord & OneTimeTokenRecord>;
export type SeededUser = Awaited<ReturnType<typeof seedUser>>;
export type SeededCredential = Awaited<ReturnType<SeededUser['add']>>;

export async function seedUser({ store, writer, clock, context }: StoreFixture, { verified = true } = {}) {
  const email = `${randomUUID()}@example.org`;
  const password = await stretched('secret');
  await writer.createAccount({ email, password, preVerified: verified, wantsKeys: false, mail: {}, request: CONTEXT });
  const read = async () => {
    const stored = await store.sealedAccountByEmail(email, CONTEXT);
    if (stored === undefined) throw new Error(`${email} has no account`);
    return stored;
  };
  const account = await read();

  /** Stores a credential that is new and valid, except for the changes. */
  const add = async (kind: CredentialKind, changes: CredentialChanges = {}) => {
    const derivedAs = kind === 'pendingSession' ? 'sessionToken' : kind;
    const token = randomBytes(32).toString('hex');
    const { tokenId, hawkKey } = deriveToken(derivedAs, Buffer.from(token, 'hex'));
    const id = tokenId.toString('hex');
    const storedId = storedTokenId(id);
    const fields = { storedId, sealedHawkKey: sealHawkKey(hawkKey, id), createdAt: clock.now, ...changes };
    if (kind === 'sessionToken' || kind === 'refreshToken') {
      const grant = kind === 'refreshToken' && { clientId: ANDROID_ID, scope: SYNC_SCOPE };
      const session = sessionOf(0, account, { lastAccessAt: clock.now, ...grant, ...fields });
      await store.createSession(session, { normalizedEmail: email, events: [] });
    } else {
      await store.createOneTimeToken(tokenOf(kind, 0, account, fields), account);
    }
    return {
      token,
      id,
      storedId,
      /** The fields of a command that carry this credential. */
      sign: (path: string, method: 'GET' | 'POST' = 'POST', payload?: string) => ({
        proof:
          derivedAs === 'refreshToken'
            ? { authorization: `Bearer ${token}`, method, path }
            : proofOf(derivedAs, token, method, path, payload),
        request: CONTEXT,
      }),
      isRevoked: async () => (await store.sessionWithAccount(storedId, CONTEXT))?.token.deadAt !== null,
      addDevice: async () => {
        const changed = { id: randomBytes(16).toString('hex'), availableCommands: '{"open":"key"}' };
        await store.registerDevice(deviceOf(0, sessionOf(0, account, { storedId }), changed));
        return changed.id;
      },
    };
  };

  return {
    account,
    add,
    read,
    /** The fields of a command that carry the password. */
    withPassword: { uid: account.uid, email, password, request: CONTEXT },
    setSecurity: async (security: Security) => {
      const current = await read();
      await store.setSecurity(current, {
        seen: current.sealedSecurity,
        sealedSecurity: sealSecurity(current, security, context),
        secondFactorAt: security.secondFactor?.enabledAt,
        events: [],
      });
    },
  };
}
