/**
 * The dbwriter commands that sign in, record session activity, sign out, and return the account's keys for a single-use
 * token.
 */

import { storedTokenId } from '../../../domain/accounts/sealing.ts';
import type { AccountWriter } from '../../../storage/commands/table.ts';
import { loginEvents } from './account-events.ts';
import { authenticatePassword } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { makeRoomForSignIn } from './credential-limits.ts';
import { tryPutDevice } from './devices.ts';
import { issueSession } from './new-tokens.ts';
import { authenticateOneTimeToken, authenticateSession } from './proofs.ts';
import { signOutTarget } from './sign-out.ts';

type SessionCommands = Pick<AccountWriter, 'login' | 'touchSession' | 'destroySession' | 'fetchKeys'>;

export function createSessions(context: CommandContext): SessionCommands {
  const { store, now } = context;
  return {
    login: async (input) => {
      const auth = await authenticatePassword(context, input);
      if (auth.outcome !== 'right') return auth;
      const { account, secrets } = auth;
      const { wantsKeys, service, reason = 'signin', request, device, password } = input;
      const eventService = reason === 'signin' ? service : undefined;
      const deviceCount = eventService === undefined ? 0 : (await store.devicesOf(account)).length;
      await makeRoomForSignIn(context, account);
      const { shown, storedId } = await issueSession(context, {
        account,
        request,
        keys: wantsKeys ? { secrets, wrapwrapKey: password.wrapwrapKey } : undefined,
        events: loginEvents(account, { service: eventService, deviceCount, userAgent: request.userAgent, at: now() }),
      });
      await tryPutDevice(context, { uid: account.uid, sessionStoredId: storedId, device });
      return { outcome: 'session', verified: account.verified, session: shown };
    },

    touchSession: async ({ proof, isForSync = false, request }) => {
      const auth = await authenticateSession(context, 'touchSession', { proof, request });
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token, account } = auth;
      const activity = { lastAccessAt: now(), userAgent: request.userAgent };
      await store.touchSession(token.storedId, isForSync ? { ...activity, syncedAt: activity.lastAccessAt } : activity);
      if (account.locale === null && request.acceptLanguage !== null)
        await store.backfillLocale(account, request.acceptLanguage);
      return { outcome: 'touched' };
    },

    destroySession: async ({ proof, otherTokenId, request }) => {
      const auth = await authenticateSession(context, 'destroySession', { proof, request });
      if (auth === undefined) return { outcome: 'invalid-token' };
      const storedId = otherTokenId === undefined ? auth.token.storedId : storedTokenId(otherTokenId);
      if (storedId === auth.token.storedId) {
        // Revoke only the session, because a client may discard it and keep using its refresh token.
        await store.killSession(storedId, { deadAt: now() });
        return { outcome: 'destroyed' };
      }
      const target = await store.sessionWithAccount(storedId, request);
      if (target === undefined || target.token.uid !== auth.account.uid) return { outcome: 'invalid-token' };
      await signOutTarget(context, auth, target.token);
      return { outcome: target.token.deadAt === null ? 'destroyed' : 'invalid-token' };
    },

    fetchKeys: async (signedRequest) => {
      const auth = await authenticateOneTimeToken(context, 'fetchKeys', { kind: 'keyFetchToken', ...signedRequest });
      if (auth === undefined || auth.token.payload === null) return { outcome: 'invalid-token' };
      if (!auth.account.verified) return { outcome: 'unverified-account' };
      const isConsumed = await store.takeOneTimeToken('keyFetchToken', auth.token.storedId, { deadAt: now() });
      return isConsumed ? { outcome: 'keys', bundle: auth.token.payload } : { outcome: 'invalid-token' };
    },
  };
}
