/**
 * Authenticates dbwriter commands with the client's original signed request (the "proof"). A service can act for a
 * client only by forwarding such a request.
 * Only the webhead checks a signature's timestamp and nonce. A dbwriter accepts the same proof again, which allows
 * commands to be retried.
 */

import type { CommandName } from '../../../dbwriter-protocol/table.ts';
import type { HawkProof } from '../../../dbwriter-protocol/values.ts';
import { openHawkKey, SealBroken, storedTokenId } from '../../../domain/accounts/sealing.ts';
import {
  PAIRING_REASON,
  PASSWORD_HISTORY_REASON,
  type ShortLivedReason,
} from '../../../domain/accounts/short-lived-session.ts';
import { refreshTokenInHeader } from '../../../domain/accounts/tokens.ts';
import { parseHawkHeader } from '../../../platform/hawk/header.ts';
import { portOf, verifyHawkMac } from '../../../platform/hawk/mac.ts';
import { pathPrefixOf } from '../../../platform/http/path-prefix.ts';
import {
  findSignIn,
  type LiveToken,
  liveDecodedToken,
  liveDeviceToken,
  liveRefreshToken,
  liveSession,
  type SignInRecord,
} from '../../../storage/live-tokens.ts';
import type { Requester } from '../../../storage/ports.ts';
import type { OneTimeTokenKind, SessionRecord } from '../../../storage/records.ts';
import { type OneTimeToken, shortLivedReason } from '../../../storage/token-codec.ts';
import { auditAccount } from '../command-audit.ts';
import type { CommandContext } from './context.ts';

const HAWK_ID = /^[0-9a-f]{64}$/;

interface CommandRoute {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  /** An alternative path for the same route. */
  readonly alias?: string;
  /** The route also accepts a refresh token. */
  readonly takesRefreshToken?: true;
}

/** The route that authorizes each command. A request signed for any other route is rejected. */
const COMMAND_ROUTES = {
  verifyEmail: { method: 'POST', path: '/v1/recovery_email/verify_code' },
  resendVerifyCode: { method: 'POST', path: '/v1/recovery_email/resend_code' },
  destroySession: { method: 'POST', path: '/v1/session/destroy' },
  putDevice: { method: 'POST', path: '/v1/account/device', takesRefreshToken: true },
  destroyDevice: { method: 'POST', path: '/v1/account/device/destroy', takesRefreshToken: true },
  sendDeviceCommand: { method: 'POST', path: '/v1/account/devices/invoke_command', takesRefreshToken: true },
  takeDeviceCommands: { method: 'GET', path: '/v1/account/device/commands', takesRefreshToken: true },
  endSession: { method: 'POST', path: '/v1/account/attached_client/destroy' },
  endOtherSessions: { method: 'POST', path: '/v1/account/attached_client/destroy_others' },
  createAuthorizationCode: { method: 'POST', path: '/v1/oauth/authorization', alias: '/v1/authorization' },
  createRefreshToken: { method: 'POST', path: '/v1/oauth/token', alias: '/v1/token' },
  finishPasswordChange: { method: 'POST', path: '/v1/password/change/finish' },
  sendEmailCodes: { method: 'POST', path: '/v1/account/email/send_codes' },
  changeEmail: { method: 'POST', path: '/v1/account/email/change' },
  resendForgotCode: { method: 'POST', path: '/v1/password/forgot/resend_code' },
  verifyForgotCode: { method: 'POST', path: '/v1/password/forgot/verify_code' },
  resetAccount: { method: 'POST', path: '/v1/account/reset' },
  fetchKeys: { method: 'GET', path: '/v1/account/keys' },
  measureSyncData: { method: 'GET', path: '/v1/account/sync_data' },
  destroyAccount: { method: 'POST', path: '/v1/account/destroy' },
  deleteSyncData: { method: 'POST', path: '/v1/account/sync_data/destroy' },
  startPasswordChange: { method: 'POST', path: '/v1/password/change/start' },
  securityStatus: { method: 'GET', path: '/v1/account/security', alias: '/v1/totp/exists' },
  createTotp: { method: 'POST', path: '/v1/totp/create' },
  destroyTotp: { method: 'POST', path: '/v1/totp/destroy' },
  verifySessionCode: { method: 'POST', path: '/v1/session/verify/totp', alias: '/v1/session/verify/recoveryCode' },
  verifyResetCode: { method: 'POST', path: '/v1/totp/verify', alias: '/v1/totp/verify/recoveryCode' },
  replaceBackupCodes: { method: 'POST', path: '/v1/recoveryCodes' },
  createRecoveryKey: { method: 'POST', path: '/v1/recoveryKey' },
  destroyRecoveryKey: { method: 'POST', path: '/v1/recoveryKey/destroy' },
  readRecoveryData: { method: 'POST', path: '/v1/recoveryKey/data' },
} as const satisfies Partial<Record<CommandName, CommandRoute>>;
export type AuthenticatedCommand = keyof typeof COMMAND_ROUTES;

/** The only commands that each kind of short-lived session authorizes. */
const SHORT_LIVED_COMMANDS: Readonly<Record<ShortLivedReason, readonly CommandName[]>> = {
  [PAIRING_REASON]: ['verifySessionCode', 'destroySession', 'createAuthorizationCode'],
  [PASSWORD_HISTORY_REASON]: ['verifySessionCode', 'destroySession', 'touchSession'],
};

export interface SignedRequest {
  /** The client's Authorization header, with the method and path of its HTTP request. */
  readonly proof: HawkProof;
  /** The client's IP address. */
  readonly request: Requester;
}

/**
 * Returns the valid session that signed a request, or the valid refresh token that the request carries. A refresh token
 * is a bearer token, so no signature covers the method and path that the calling service reports with it.
 * @param command the command to authorize. `touchSession` accepts a request for any route.
 * @returns undefined if the signature is malformed, invalid or for another route, or if the credential is expired,
 * revoked or not meant for the command.
 */
export async function authenticateSession(
  context: CommandContext,
  command: AuthenticatedCommand | 'touchSession',
  { proof, request }: SignedRequest,
): Promise<LiveToken<SessionRecord> | undefined> {
  const { store, now, sessionIdleMs } = context;
  const refreshTokenId = refreshTokenInHeader(proof.authorization);
  if (refreshTokenId !== undefined) {
    if (command !== 'touchSession' && !matchesCommandRoute(context, { command, proof, isRefreshToken: true }))
      return undefined;
    const lookup = await store.sessionWithAccount(refreshTokenId, request);
    if (lookup !== undefined) auditAccount(lookup.token.uid);
    // Any refresh token may record its own use. The device commands require one with a Sync scope.
    const validate = command === 'touchSession' ? liveRefreshToken : liveDeviceToken;
    return validate(lookup, { now: now(), maxIdleMs: sessionIdleMs });
  }
  return authenticateHawk(context, command, proof, async (storedId) =>
    liveSession(await store.sessionWithAccount(storedId, request), { now: now(), maxIdleMs: sessionIdleMs }),
  );
}

/** Like {@link authenticateSession}, but also accepts a session that waits for the second factor. */
export function authenticateSignIn(
  context: CommandContext,
  command: 'verifySessionCode' | 'destroySession' | 'securityStatus',
  { proof, request: requester }: SignedRequest,
): Promise<LiveToken<SignInRecord> | undefined> {
  const { store, now, sessionIdleMs: maxIdleMs } = context;
  // This only decides which kind is looked up first. A code usually comes from a pending session.
  const expectsPending = command === 'verifySessionCode';
  const options = { requester, expectsPending, now: now(), maxIdleMs };
  return authenticateHawk(context, command, proof, (storedId) => findSignIn(store, storedId, options));
}

/**
 * Returns the valid ordinary session whose token id a request has in its body. No signature is needed, because the id is
 * a secret itself: the store has only its hash.
 */
export async function findSessionById(
  { store, now, sessionIdleMs }: CommandContext,
  { sessionTokenId, request }: { readonly sessionTokenId?: string | undefined; readonly request: Requester },
): Promise<LiveToken<SessionRecord> | undefined> {
  if (sessionTokenId === undefined) return undefined;
  const lookup = await store.sessionWithAccount(storedTokenId(sessionTokenId), request);
  const live = liveSession(lookup, { now: now(), maxIdleMs: sessionIdleMs });
  return live !== undefined && shortLivedReason(live.token) === undefined ? live : undefined;
}

function matchesCommandRoute(
  { publicUrl }: CommandContext,
  { command, proof, isRefreshToken }: { command: AuthenticatedCommand; proof: HawkProof; isRefreshToken: boolean },
): boolean {
  const route: CommandRoute = COMMAND_ROUTES[command];
  const prefix = pathPrefixOf(publicUrl);
  const [path] = proof.path.split('?', 1);
  const pathMatches = path === prefix + route.path || (route.alias !== undefined && path === prefix + route.alias);
  return pathMatches && proof.method === route.method && (!isRefreshToken || route.takesRefreshToken === true);
}

/** Like {@link authenticateSession}, for one-time tokens. */
export async function authenticateOneTimeToken<Kind extends OneTimeTokenKind>(
  context: CommandContext,
  command: AuthenticatedCommand,
  { kind, proof, request }: SignedRequest & { kind: Kind },
): Promise<(LiveToken<OneTimeToken<Kind>> & { tokenId: string }) | undefined> {
  const { store, now } = context;
  return authenticateHawk(context, command, proof, async (storedId) =>
    liveDecodedToken(kind, await store.oneTimeTokenWithAccount(kind, storedId, request), { now: now() }),
  );
}

async function authenticateHawk<ValidToken extends LiveToken<SessionRecord | OneTimeToken>>(
  context: CommandContext,
  command: AuthenticatedCommand | 'touchSession',
  proof: HawkProof,
  findToken: (storedId: string) => Promise<ValidToken | undefined>,
): Promise<(ValidToken & { tokenId: string }) | undefined> {
  const { authorization, method, path } = proof;
  const header = parseHawkHeader(authorization);
  const tokenId = header?.id.toLowerCase();
  if (header === undefined || tokenId === undefined || !HAWK_ID.test(tokenId)) return undefined;
  if (command !== 'touchSession' && !matchesCommandRoute(context, { command, proof, isRefreshToken: false }))
    return undefined;
  const lookup = await findToken(storedTokenId(tokenId));
  if (lookup === undefined) return undefined;
  auditAccount(lookup.token.uid);
  const reason = shortLivedReason(lookup.token);
  if (reason !== undefined && !SHORT_LIVED_COMMANDS[reason].includes(command)) return undefined;
  const url = new URL(context.publicUrl);
  const hawkRequest = { method, resource: path, host: url.hostname, port: portOf(url) };
  try {
    const key = openHawkKey(lookup.token.sealedHawkKey, tokenId);
    return verifyHawkMac(key, header, hawkRequest) ? { ...lookup, tokenId } : undefined;
  } catch (error) {
    if (error instanceof SealBroken) return undefined;
    throw error;
  }
}
