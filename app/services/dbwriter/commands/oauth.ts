/** Commands that issue, redeem and revoke OAuth authorization codes and refresh tokens. */

import type { AccountWriter, CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import type { RequestContext } from '../../../dbwriter-protocol/values.ts';
import { PAIRING_REASON } from '../../../domain/accounts/short-lived-session.ts';
import { storedBearerId } from '../../../domain/accounts/tokens.ts';
import { checkRedemption, deriveRefreshToken, type StoredGrant } from '../../../domain/oauth/authorization-code.ts';
import { lineageFrom } from '../../../domain/oauth/holders.ts';
import { isGranted, parseScopes, SESSION_SCOPE } from '../../../domain/oauth/scopes.ts';
import { createExpiryCheck, type ExpiryCheck } from '../../../platform/time/validity-period.ts';
import { type LiveToken, liveCredential, liveOneTimeToken, unlessExpired } from '../../../storage/live-tokens.ts';
import type { Requester } from '../../../storage/ports.ts';
import type { AccountRecord, SessionRecord } from '../../../storage/records.ts';
import { decodeToken, type SessionOrigin, shortLivedReason } from '../../../storage/token-codec.ts';
import { auditAccount } from '../command-audit.ts';
import type { CommandContext } from './context.ts';
import { makeRoomForGrant } from './credential-limits.ts';
import { moveInheritedDevice } from './inherited-device.ts';
import { describeDevice } from './new-device-notice.ts';
import { issueOneTimeToken, issueRefreshToken, issueSession } from './new-tokens.ts';
import { authenticateSession } from './proofs.ts';
import { sendNotice } from './queue-mail.ts';
import { revoke, revokeIssuedForCode, signOutOthers, signOutTarget } from './sign-out.ts';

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
  // The webhead's check does not cover a redemption, because its request is not signed by the pairing session.
  const expiryCheck = createExpiryCheck(now);
  return {
    createAuthorizationCode: async ({ grant, ...signedRequest }) => {
      const auth = unlessExpired(
        await authenticateSession(context, 'createAuthorizationCode', signedRequest),
        expiryCheck,
      );
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token, account } = auth;
      if (!account.verified) return { outcome: 'unverified-account' };
      const { storedId: sessionStoredId, createdAt } = token;
      const storedGrant = { ...grant, sessionStoredId, authAt: Math.floor(createdAt / 1000) };
      const code = await issueOneTimeToken(context, account, { kind: 'authorizationCode', grant: storedGrant });
      return { outcome: 'created', code };
    },

    redeemAuthorizationCode: (input) => redeemCode(context, input, expiryCheck),

    createRefreshToken: async ({ clientId, scope, ...signedRequest }) => {
      const auth = await authenticateSession(context, 'createRefreshToken', signedRequest);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token: issuer, account } = auth;
      if (!account.verified) return { outcome: 'unverified-account' };
      const { request } = signedRequest;
      await makeRoomForGrant(context, account, { issuer, clientId, count: 1 });
      const issued = await issueRefreshToken(context, account, {
        clientId,
        scope,
        request,
        lineage: lineageFrom(issuer),
        passwordOnlyAt: issuer.passwordOnlyAt,
      });
      if (!(await recheckIssuer(context, { issuer, issued: [issued], request }))) return { outcome: 'invalid-token' };
      await moveInheritedDevice(context, issuer, { storedId: issued.storedId, scope });
      return { outcome: 'created', refreshToken: issued.token };
    },

    destroyRefreshToken: async ({ token, request }) => {
      const storedId = storedBearerId('refreshToken', token);
      const lookup = await store.sessionWithAccount(storedId, request);
      if (lookup === undefined || lookup.token.clientId === null) return { outcome: 'unknown-token' };
      auditAccount(lookup.token.uid);
      await store.killSession(storedId, { deadAt: now() });
      return { outcome: lookup.token.deadAt === null ? 'destroyed' : 'unknown-token' };
    },

    endSession: async ({ storedId, ...signedRequest }) => {
      const auth = await authenticateSession(context, 'endSession', signedRequest);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const lookup = await store.sessionWithAccount(storedId, signedRequest.request);
      if (lookup === undefined || lookup.token.uid !== auth.account.uid) return { outcome: 'unknown-session' };
      await signOutTarget(context, auth, lookup.token);
      return { outcome: lookup.token.deadAt === null ? 'ended' : 'unknown-session' };
    },

    endOtherSessions: async (signedRequest) => {
      const auth = await authenticateSession(context, 'endOtherSessions', signedRequest);
      if (auth === undefined) return { outcome: 'invalid-token' };
      await signOutOthers(context, auth);
      return { outcome: 'ended' };
    },
  };
}

async function redeemCode(
  context: CommandContext,
  { code, uid, seed, holdsSession, request, ...redeemer }: CommandInput<'redeemAuthorizationCode'>,
  expiryCheck: ExpiryCheck,
): Promise<CommandOutcome<'redeemAuthorizationCode'>> {
  const { store, now, sessionIdleMs } = context;
  const kind = 'authorizationCode';
  const codeId = storedBearerId(kind, code);
  const lookup = await store.oneTimeTokenWithAccount(kind, codeId, request);
  if (lookup === undefined) return { outcome: 'unknown-code' };
  auditAccount(lookup.token.uid);
  const { grant } = decodeToken(kind, lookup.token);
  const rejection = checkRedemption(grant, redeemer);
  if (lookup.token.deadAt !== null) {
    // The code was already used, so it may have been stolen. Revoke the tokens that were issued for it, but only if the
    // PKCE verifier is correct. Otherwise a code found in browser history would be enough to sign a client out.
    if (rejection === undefined) await revokeIssuedForCode(context, lookup.token, codeId);
    return { outcome: 'unknown-code' };
  }
  const account = liveOneTimeToken(lookup, { now: now() })?.account;
  if (account === undefined || (uid !== undefined && uid !== account.uid)) return { outcome: 'unknown-code' };
  if (rejection !== undefined) return { outcome: rejection };
  const issuerLookup = await store.sessionWithAccount(grant.sessionStoredId, request);
  const issuer = liveCredential(unlessExpired(issuerLookup, expiryCheck), {
    now: now(),
    maxIdleMs: sessionIdleMs,
  })?.token;
  if (issuer === undefined) return { outcome: 'unknown-code' };
  const { refresh, opened: newSession } = await issueForCode(context, account, {
    grant,
    issuer,
    token: seed === undefined ? undefined : deriveRefreshToken({ code, seed }),
    shared: {
      request,
      origin: { kind: 'parentToken', storedId: codeId },
      lineage: lineageFrom(issuer, holdsSession === true ? undefined : codeId),
    },
  });
  const issued = [refresh, newSession].filter((credential) => credential !== undefined);
  if (!(await recheckIssuer(context, { issuer, issued, request }))) return { outcome: 'unknown-code' };
  // Consume the code last, so that the loser of two concurrent redemptions can find and revoke the winner's
  // credentials.
  if (!(await store.takeOneTimeToken(kind, codeId, { deadAt: now() }))) {
    await revoke(context, issued);
    await revokeIssuedForCode(context, account, codeId);
    return { outcome: 'unknown-code' };
  }
  await finishPairing(context, { token: issuer, account }, request);
  return {
    outcome: 'redeemed',
    ...(refresh === undefined ? {} : { refreshToken: refresh.token }),
    ...(newSession === undefined ? {} : { sessionToken: newSession.clientFields.sessionToken }),
  };
}

/**
 * If the issuer is a pairing session, revokes it alone, so that the phone stays signed in, and reports the phone by
 * email. A failure is only logged, because the code is consumed, and the session expires soon anyway.
 */
async function finishPairing(
  context: CommandContext,
  { token, account }: LiveToken<SessionRecord>,
  request: RequestContext,
): Promise<void> {
  if (shortLivedReason(token) !== PAIRING_REASON) return;
  // A known browser and address do not suppress this notice, because the phone could copy them from the computer.
  const device = describeDevice(request);
  const pairings = { listed: [{ device, at: context.now() }], count: 1 };
  const notice = { kind: 'new-sign-in', detail: device, pairings } as const;
  try {
    await Promise.all([revoke(context, [token]), sendNotice(context, account, notice)]);
  } catch (error) {
    context.log.warn({ err: error, uid: account.uid }, 'a pairing could not revoke its session or send its notice');
  }
}

interface CodeRedemption {
  readonly grant: StoredGrant;
  readonly issuer: SessionRecord;
  /** The refresh token to issue, or undefined for a random one. */
  readonly token: string | undefined;
  /** Fields for both new credentials. `lineage` lists the clients that they descend from. */
  readonly shared: { readonly request: RequestContext; readonly origin: SessionOrigin; readonly lineage: string };
}

/** Issues the credentials that a code grants: a refresh token (`refresh`), a session (`opened`), both or neither. */
async function issueForCode(
  context: CommandContext,
  account: AccountRecord,
  { grant, issuer, token, shared }: CodeRedemption,
) {
  const { clientId, scope, isOffline } = grant;
  const wantsSession = isGranted(SESSION_SCOPE, parseScopes(scope) ?? []);
  const count = Number(isOffline) + Number(wantsSession);
  if (count > 0) await makeRoomForGrant(context, account, { issuer, clientId, count });
  const createdAt = 1000 * grant.authAt;
  const common = { ...shared, passwordOnlyAt: issuer.passwordOnlyAt };
  return {
    refresh: isOffline ? await issueRefreshToken(context, account, { ...common, clientId, scope, token }) : undefined,
    opened: wantsSession ? await issueSession(context, { ...common, account, events: [], createdAt }) : undefined,
  };
}

interface Issuance {
  readonly issuer: SessionRecord;
  readonly issued: readonly Pick<SessionRecord, 'storedId'>[];
  readonly request: Requester;
}

/**
 * Checks that the issuing session is still valid after the new credentials are stored. If the session was signed out in
 * the meantime, the sign-out may have missed the new credentials, so this function revokes them and returns false.
 */
async function recheckIssuer(context: CommandContext, { issuer, issued, request }: Issuance): Promise<boolean> {
  if (issued.length === 0) return true;
  const lookup = await context.store.sessionWithAccount(issuer.storedId, request);
  if (lookup?.token.deadAt === null) return true;
  await revoke(context, issued);
  return false;
}
