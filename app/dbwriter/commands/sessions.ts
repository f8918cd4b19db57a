/** Commands that create, touch and destroy sessions, and the one-time key fetch. */

import { storedTokenId } from '../../accounts/sealing.ts';
import type { AccountWriter } from '../../storage/commands/table.ts';
import { loginEvents } from './account-events.ts';
import { provePassword } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { makeRoomForSignIn } from './credential-limits.ts';
import { tryPutDevice } from './devices.ts';
import { openSession } from './new-tokens.ts';
import { proveOneTimeToken, proveSession } from './proofs.ts';
import { signOutNamed } from './sign-out.ts';

type SessionCommands = Pick<AccountWriter, 'login' | 'touchSession' | 'destroySession' | 'fetchKeys'>;

export function createSessions(context: CommandContext): SessionCommands {
  const { store, now } = context;
  return {
    login: async (input) => {
      const proven = await provePassword(context, input);
      if (proven.outcome !== 'right') return proven;
      const { account, secrets } = proven;
      const { wantsKeys, service, reason = 'signin', request, device, password } = input;
      const eventService = reason === 'signin' ? service : undefined;
      const deviceCount = eventService === undefined ? 0 : (await store.devicesOf(account)).length;
      await makeRoomForSignIn(context, account);
      const { shown, storedId } = await openSession(context, {
        account,
        request,
        keys: wantsKeys ? { secrets, wrapwrapKey: password.wrapwrapKey } : undefined,
        events: loginEvents(account, { service: eventService, deviceCount, userAgent: request.userAgent, at: now() }),
      });
      await tryPutDevice(context, { uid: account.uid, sessionStoredId: storedId, device });
      return { outcome: 'session', verified: account.verified, session: shown };
    },

    touchSession: async ({ proof, isForSync = false, request }) => {
      const proven = await proveSession(context, 'touchSession', { proof, request });
      if (proven === undefined) return { outcome: 'invalid-token' };
      const { token, account } = proven;
      const use = { lastAccessAt: now(), userAgent: request.userAgent };
      await store.touchSession(token.storedId, isForSync ? { ...use, syncedAt: use.lastAccessAt } : use);
      if (account.locale === null && request.acceptLanguage !== null)
        await store.backfillLocale(account, request.acceptLanguage);
      return { outcome: 'touched' };
    },

    destroySession: async ({ proof, otherTokenId, request }) => {
      const proven = await proveSession(context, 'destroySession', { proof, request });
      if (proven === undefined) return { outcome: 'invalid-token' };
      const storedId = otherTokenId === undefined ? proven.token.storedId : storedTokenId(otherTokenId);
      if (storedId === proven.token.storedId) {
        // Revoke only the session, because a client may discard it and keep using its refresh token.
        await store.killSession(storedId, { deadAt: now() });
        return { outcome: 'destroyed' };
      }
      const other = await store.sessionWithAccount(storedId, request);
      if (other === undefined || other.token.uid !== proven.account.uid) return { outcome: 'invalid-token' };
      await signOutNamed(context, proven, other.token);
      return { outcome: other.token.deadAt === null ? 'destroyed' : 'invalid-token' };
    },

    fetchKeys: async (signed) => {
      const proven = await proveOneTimeToken(context, 'fetchKeys', { kind: 'keyFetchToken', ...signed });
      if (proven === undefined || proven.token.payload === null) return { outcome: 'invalid-token' };
      if (!proven.account.verified) return { outcome: 'unverified-account' };
      const taken = await store.takeOneTimeToken('keyFetchToken', proven.token.storedId, { deadAt: now() });
      return taken ? { outcome: 'keys', bundle: proven.token.payload } : { outcome: 'invalid-token' };
    },
  };
}
