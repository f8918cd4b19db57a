/** Commands that issue, redeem and revoke OAuth authorization codes and refresh tokens. */

import { storedBearerId } from '../../../domain/accounts/tokens.ts';
import {
  checkRedemption,
  parseStoredGrant,
  refreshTokenOf,
  type StoredGrant,
} from '../../../domain/oauth/authorization-code.ts';
import { lineageFrom } from '../../../domain/oauth/holders.ts';
import { isGranted, parseScopes, SESSION_SCOPE } from '../../../domain/oauth/scopes.ts';
import type { AccountWriter, CommandInput, CommandOutcome } from '../../../storage/commands/table.ts';
import type { RequestContext } from '../../../storage/commands/values.ts';
import { liveCredential, liveOneTimeToken } from '../../../storage/live-tokens.ts';
import type { Requester } from '../../../storage/ports.ts';
import type { AccountRecord, SessionRecord } from '../../../storage/records.ts';
import type { CommandContext } from './context.ts';
import { makeRoomForGrant } from './credential-limits.ts';
import { moveInheritedDevice } from './inherited-device.ts';
import { issueAuthorizationCode, issueRefreshToken, issueSession } from './new-tokens.ts';
import { authenticateSession } from './proofs.ts';
import { revoke, revokeIssuedFor, signOutNamed, signOutOthers } from './sign-out.ts';

type OauthCommands = Pick<
  AccountWriter,
  | 'createAuthorizationCode'
  | 'redeemAuthorizationCode'
  | 'createRefreshToken'
  | 'destroyRefreshToken'
  | 'endSession'
  | 'endOtherSessions'
>;

export function createOauth(context: CommandContext): OauthCommands {
  const { store, now } = context;
  return {
    createAuthorizationCode: async ({ grant, ...signed }) => {
      const auth = await authenticateSession(context, 'createAuthorizationCode', signed);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token, account } = auth;
      if (!account.verified) return { outcome: 'unverified-account' };
      const { storedId: sessionStoredId, createdAt } = token;
      const stored = { ...grant, sessionStoredId, authAt: Math.floor(createdAt / 1000) };
      return { outcome: 'created', code: await issueAuthorizationCode(context, account, stored) };
    },

    redeemAuthorizationCode: (input) => redeemCode(context, input),

    createRefreshToken: async ({ clientId, scope, ...signed }) => {
      const auth = await authenticateSession(context, 'createRefreshToken', signed);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token: issuer, account } = auth;
      if (!account.verified) return { outcome: 'unverified-account' };
      const { request } = signed;
      await makeRoomForGrant(context, account, { issuer, clientId, count: 1 });
      const issued = await issueRefreshToken(context, account, {
        clientId,
        scope,
        request,
        lineage: lineageFrom(issuer),
      });
      if (!(await confirmIssuer(context, { issuer, issued: [issued], request }))) return { outcome: 'invalid-token' };
      await moveInheritedDevice(context, issuer, { storedId: issued.storedId, scope });
      return { outcome: 'created', refreshToken: issued.token };
    },

    destroyRefreshToken: async ({ token, request }) => {
      const storedId = storedBearerId('refreshToken', token);
      const found = await store.sessionWithAccount(storedId, request);
      if (found === undefined || found.token.clientId === null) return { outcome: 'unknown-token' };
      await store.killSession(storedId, { deadAt: now() });
      return { outcome: 'destroyed' };
    },

    endSession: async ({ storedId, ...signed }) => {
      const auth = await authenticateSession(context, 'endSession', signed);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const found = await store.sessionWithAccount(storedId, signed.request);
      if (found === undefined || found.token.uid !== auth.account.uid) return { outcome: 'unknown-session' };
      await signOutNamed(context, auth, found.token);
      return { outcome: found.token.deadAt === null ? 'ended' : 'unknown-session' };
    },

    endOtherSessions: async (signed) => {
      const auth = await authenticateSession(context, 'endOtherSessions', signed);
      if (auth === undefined) return { outcome: 'invalid-token' };
      await signOutOthers(context, auth);
      return { outcome: 'ended' };
    },
  };
}

async function redeemCode(
  context: CommandContext,
  { code, uid, seed, holdsSession, request, ...redeemer }: CommandInput<'redeemAuthorizationCode'>,
): Promise<CommandOutcome<'redeemAuthorizationCode'>> {
  const { store, now, sessionIdleMs } = context;
  const kind = 'authorizationCode';
  // The code's stored id. Credentials issued for the code record it as their origin.
  const origin = storedBearerId(kind, code);
  const found = await store.oneTimeTokenWithAccount(kind, origin, request);
  if (found === undefined) return { outcome: 'unknown-code' };
  const grant = parseStoredGrant(found.token.payload);
  const refusal = checkRedemption(grant, redeemer);
  if (found.token.deadAt !== null) {
    // Reusing a code revokes its tokens, but only with the correct verifier. A code found in browser history must not
    // be enough to sign a client out.
    if (refusal === undefined) await revokeIssuedFor(context, found.token, origin);
    return { outcome: 'unknown-code' };
  }
  const account = liveOneTimeToken(found, { now: now() })?.account;
  if (account === undefined || (uid !== undefined && uid !== account.uid)) return { outcome: 'unknown-code' };
  if (refusal !== undefined) return { outcome: refusal };
  const session = await store.sessionWithAccount(grant.sessionStoredId, request);
  const issuer = liveCredential(session, { now: now(), idleMsMax: sessionIdleMs })?.token;
  if (issuer === undefined) return { outcome: 'unknown-code' };
  const { refresh, opened } = await issueForCode(context, account, {
    grant,
    issuer,
    token: seed === undefined ? undefined : refreshTokenOf({ code, seed }),
    shared: { request, origin, lineage: lineageFrom(issuer, holdsSession === true ? undefined : origin) },
  });
  const issued = [refresh, opened].filter((one) => one !== undefined);
  if (!(await confirmIssuer(context, { issuer, issued, request }))) return { outcome: 'unknown-code' };
  // Consume the code last, so that the loser of two concurrent redemptions can find and revoke the winner's
  // credentials.
  if (!(await store.takeOneTimeToken(kind, origin, { deadAt: now() }))) {
    await revoke(context, issued);
    await revokeIssuedFor(context, account, origin);
    return { outcome: 'unknown-code' };
  }
  return {
    outcome: 'redeemed',
    ...(refresh === undefined ? {} : { refreshToken: refresh.token }),
    ...(opened === undefined ? {} : { sessionToken: opened.shown.sessionToken }),
  };
}

interface CodeIssue {
  readonly grant: StoredGrant;
  readonly issuer: SessionRecord;
  /** The refresh token to issue, or undefined for a random one. */
  readonly token: string | undefined;
  readonly shared: { readonly request: RequestContext; readonly origin: string; readonly lineage: string };
}

/** Issues the credentials that a code grants: a refresh token (`refresh`), a session (`opened`), both or neither. */
async function issueForCode(
  context: CommandContext,
  account: AccountRecord,
  { grant, issuer, token, shared }: CodeIssue,
) {
  const { clientId, scope, isOffline } = grant;
  const wantsSession = isGranted(SESSION_SCOPE, parseScopes(scope) ?? []);
  const count = Number(isOffline) + Number(wantsSession);
  if (count > 0) await makeRoomForGrant(context, account, { issuer, clientId, count });
  const createdAt = 1000 * grant.authAt;
  return {
    refresh: isOffline ? await issueRefreshToken(context, account, { ...shared, clientId, scope, token }) : undefined,
    opened: wantsSession ? await issueSession(context, { ...shared, account, events: [], createdAt }) : undefined,
  };
}

interface Issue {
  readonly issuer: SessionRecord;
  readonly issued: readonly Pick<SessionRecord, 'storedId'>[];
  readonly request: Requester;
}

/**
 * Checks that the issuing session is still valid after the new credentials are stored. If the session was signed out in
 * the meantime, the sign-out may have missed the new credentials, so this function revokes them and returns false.
 */
async function confirmIssuer(context: CommandContext, { issuer, issued, request }: Issue): Promise<boolean> {
  if (issued.length === 0) return true;
  const found = await context.store.sessionWithAccount(issuer.storedId, request);
  if (found?.token.deadAt === null) return true;
  await revoke(context, issued);
  return false;
}
