/**
 * A test account that one release creates, and that the next release must still serve. Each function makes one attempt.
 * `test/cli/smoke-test/credentials.test.ts` lists the credentials that the account does not hold, with the reasons.
 * Backup codes are sent only for a reset, never at sign-in. While it exists, the account counts as one Sync user.
 */

import { randomBytes } from 'node:crypto';
import type { Session } from '../../app/client/client.ts';
import { SYNC_SERVICE } from '../../app/domain/assignments/services.ts';
import { CheckError, type Checklist, type Checks, createChecklist } from '../../app/probe/checks/checklist.ts';
import { connectToStorage, expectRecord } from '../../app/probe/checks/storage.ts';
import { clientOf, FIREFOX_SYNC, readSyncKeyId, requestToken } from '../../app/probe/checks/tokens.ts';
import type { Environment } from '../../regions/schema.ts';
import { type SmokeTarget, withTarget } from './access.ts';
import { acceptInvitation, invite } from './account.ts';
import type { Authenticator } from './authenticator.ts';
import { hasPassed } from './checks.ts';
import { listDevices } from './devices.ts';
import {
  checkEmailedPages,
  createResetLink,
  type HeldLink,
  holdResetLink,
  invitedAddress,
  openHeldLink,
  openNewLink,
  sendHeldCode,
} from './links.ts';
import { ANDROID, createRefreshToken, DESKTOP, RELEASED_CLIENTS, refresh } from './oauth.ts';
import { checkSyncUploads } from './records.ts';
import { bearerSession, withToken } from './schemes.ts';
import {
  addAuthenticator,
  checkRecoveryKey,
  passAuthenticator,
  passBackupCode,
  type RecoveryKey,
  requireSecurityFeatures,
} from './security.ts';
import { checkSyncToken } from './sync-token.ts';

/** All regions use the same account. */
const ACCOUNT_NAME = 'existing-user';
const RECORD_PATH = '/storage/smoke/existing-user';

/**
 * What the user holds. It stays in memory, and each check notes in it which codes are used up. A field is absent if the
 * old release could not provide it.
 */
export interface ExistingUser {
  readonly password: string;
  readonly sessionToken: string;
  /** By client id. */
  readonly refreshTokens: Record<string, string>;
  authenticator?: Authenticator;
  backupCodes?: string[];
  recoveryKey?: RecoveryKey;
  resetLink?: HeldLink;
  keyId?: string;
  /** The user's URL on a storage node, which ends with the Sync uid. */
  syncEndpoint?: string;
  recordPayload?: string;
}

export interface Attempt {
  /** `before`: the old release has not been replaced yet. */
  readonly stage: 'before' | 'after';
  /** If this is a retry, the combined results of the attempts before it. */
  readonly earlier?: Checks;
}

type UserChecklist = Checklist<`existing user's ${string}`>;

export interface Creation {
  readonly user: ExistingUser | undefined;
  /** These explain what is absent. */
  readonly checks: Checks;
}

export interface ExistingUserService {
  create(environment: Environment, region: string): Promise<Creation>;
  /** Omits the checks for which `user` lacks a field. */
  check(environment: Environment, region: string, user: ExistingUser, attempt: Attempt): Promise<Checks>;
  /** Succeeds if there is no such account. */
  delete(environment: Environment, region: string): Promise<unknown>;
}

export const existingUser: ExistingUserService = {
  create: (environment, region) => withTarget(environment, { region, accountName: ACCOUNT_NAME }, createExistingUser),
  check: (environment, region, user, attempt) =>
    withTarget(environment, { region, accountName: ACCOUNT_NAME }, (target) =>
      checkExistingUser(target, user, attempt),
    ),
  delete: (environment, region) =>
    withTarget(environment, { region, accountName: ACCOUNT_NAME }, async ({ operator, email }) => {
      const result = await operator.operatorDelete({ account: email });
      await operator.operatorDelete({ account: invitedAddress({ email }) });
      return result;
    }),
};

export async function createExistingUser(target: SmokeTarget): Promise<Creation> {
  const client = clientOf(target);
  const { check, checks } = createChecklist();
  const account = await check('create account', async () => {
    const { link } = await invite(target);
    return acceptInvitation(client, { email: target.email, link });
  });
  if (checks[0]?.verdict !== 'passed') return { user: undefined, checks };
  const { password, session } = account();
  const user: ExistingUser = { password, sessionToken: session.sessionToken, refreshTokens: {} };
  const key = await check('key', async () => {
    const fetched = await fetchKey(target, session);
    user.keyId = fetched.keyId;
    return fetched;
  });
  await check('recovery key', async () => {
    await requireSecurityFeatures(target, session);
    const { kB } = key();
    user.recoveryKey = { key: await client.createRecoveryKey(session.sessionToken, { kB }), kB };
  });
  const requireAuthenticator = await check('authenticator', async () => {
    await requireSecurityFeatures(target, session);
    user.authenticator = await addAuthenticator(target, session);
  });
  await check('backup codes', async () => {
    requireAuthenticator();
    user.backupCodes = await client.replaceBackupCodes(session.sessionToken);
  });
  for (const oauthClient of RELEASED_CLIENTS) {
    await check(`refresh token for ${oauthClient.name}`, async () => {
      user.refreshTokens[oauthClient.clientId] = await createRefreshToken(target, session, oauthClient);
    });
  }
  await check('reset link', async () => {
    user.resetLink = await holdResetLink(target);
  });
  const syncToken = await check('Sync uid', async () => {
    const credentials = { keyId: key().keyId, accessToken: await createAccessToken(target, user) };
    const token = await checkSyncToken(target, session.uid, credentials);
    user.syncEndpoint = token.api_endpoint;
    return token;
  });
  await check('record', async () => {
    const payload = randomBytes(16).toString('hex');
    await connectToStorage(target, syncToken())('PUT', RECORD_PATH, { body: { payload } });
    user.recordPayload = payload;
  });
  return { user, checks };
}

export async function checkExistingUser(target: SmokeTarget, user: ExistingUser, attempt: Attempt): Promise<Checks> {
  const { check, checks }: UserChecklist = createChecklist();
  const session = await checkSignIn(target, user, check);
  const accessTokens = new Map<string, string>();
  for (const oauthClient of RELEASED_CLIENTS) {
    const refreshToken = user.refreshTokens[oauthClient.clientId];
    if (refreshToken === undefined) continue;
    await check(`existing user's refresh token for ${oauthClient.name}`, async () => {
      accessTokens.set(oauthClient.clientId, await refresh(target, refreshToken, oauthClient));
    });
  }
  await check("existing user's Bearer session", () => bearerSession(target, user.sessionToken)('/v1/session/status'));
  const phoneToken = user.refreshTokens[ANDROID.clientId];
  if (phoneToken !== undefined)
    await check("existing user's Bearer refresh token", () => listDevices(withToken(target, phoneToken)));
  await checkAuthorizations(target, user, { check, session, attempt });
  await checkRecovery(target, user, { check, session, attempt });
  await checkSync(target, user, { check, refreshedToken: accessTokens.get(DESKTOP.clientId) });
  return checks;
}

/** @returns a getter of the new session */
async function checkSignIn(
  target: SmokeTarget,
  { sessionToken, password, authenticator, keyId }: ExistingUser,
  check: UserChecklist['check'],
): Promise<() => Session> {
  const client = clientOf(target);
  const requireSession = await check("existing user's session", () => client.sessionStatus(sessionToken));
  const login = await check("existing user's password", () => {
    // The password gets one attempt, so the session must first show that the account has reached this region.
    requireSession();
    return client.login({ email: target.email, password, keys: true });
  });
  let session = login;
  if (authenticator !== undefined)
    session = await check("existing user's authenticator", async () => {
      await passAuthenticator(target, login(), authenticator);
      return login();
    });
  if (keyId !== undefined)
    await check("existing user's key", async () => {
      if ((await fetchKey(target, session())).keyId !== keyId)
        throw new CheckError('failed', 'the password now gives another Sync key', { isFinal: true });
    });
  return session;
}

interface CheckOptions {
  readonly check: UserChecklist['check'];
  readonly session: () => Session;
  readonly attempt: Attempt;
}

interface LimitedCheck {
  readonly name: `existing user's ${string}`;
  /** Calls the getter of a check that makes the same writes. Before the deploy, that check stands in for this one. */
  readonly requires: () => unknown;
  readonly run: () => Promise<unknown>;
}

/** For a request that the service allows only a few times. It is sent only after the deploy, and only until it passes. */
async function checkLimited({ check, attempt }: CheckOptions, { name, requires, run }: LimitedCheck): Promise<void> {
  await check(name, async () => {
    if (hasPassed(attempt.earlier ?? [], name)) return;
    requires();
    if (attempt.stage === 'after') await run();
  });
}

/**
 * An address gets 100 authorization codes in 15 minutes. A deploy to two regions takes 17, and at most 85 with every
 * retry and a rollback.
 */
async function checkAuthorizations(target: SmokeTarget, user: ExistingUser, options: CheckOptions): Promise<void> {
  const [first, ...others] = RELEASED_CLIENTS.filter(({ clientId }) => clientId in user.refreshTokens);
  if (first === undefined) return;
  const requireFirst = await options.check(`existing user's new authorization code for ${first.name}`, () =>
    createRefreshToken(target, options.session(), first),
  );
  for (const oauthClient of others) {
    await checkLimited(options, {
      name: `existing user's new authorization code for ${oauthClient.name}`,
      requires: requireFirst,
      run: () => createRefreshToken(target, options.session(), oauthClient),
    });
  }
}

/** Goes through a password reset up to its last step. */
async function checkRecovery(
  target: SmokeTarget,
  { resetLink, authenticator, backupCodes, recoveryKey }: ExistingUser,
  options: CheckOptions,
): Promise<void> {
  const { check, session } = options;
  const opened = await check("existing user's new reset link", async () => {
    const url = await createResetLink(target);
    return { url, accountResetToken: await openNewLink(target, url) };
  });
  await check("existing user's new email links", () => checkEmailedPages(target, opened().url));
  let reset = opened;
  if (backupCodes !== undefined)
    reset = await check("existing user's backup code", async () => {
      await passBackupCode(target, { backupCodes, accountResetToken: opened().accountResetToken, session });
      return opened();
    });
  if (recoveryKey !== undefined)
    await check("existing user's recovery key", () => {
      if (authenticator !== undefined && backupCodes === undefined)
        throw new CheckError('skipped', 'needs a backup code');
      return checkRecoveryKey(target, reset().accountResetToken, recoveryKey);
    });
  if (resetLink !== undefined) await checkOldLink(target, resetLink, { ...options, requireNewLink: opened });
}

interface OldLinkOptions extends CheckOptions {
  readonly requireNewLink: () => unknown;
}

async function checkOldLink(target: SmokeTarget, link: HeldLink, options: OldLinkOptions): Promise<void> {
  const { check, attempt, requireNewLink } = options;
  const triesLeft = await check("existing user's old reset link", () => openHeldLink(target, link));
  await check("existing user's old email links", () => checkEmailedPages(target, link.url));
  const name = "existing user's old reset code";
  await checkLimited(options, {
    name,
    requires: requireNewLink,
    run: () => {
      if (triesLeft() > 0) return sendHeldCode(target, link);
      // A request that fails can spend a try too, so running out of tries must not hide that failure.
      const failure = attempt.earlier?.find((result) => result.name === name && result.verdict === 'failed');
      if (failure !== undefined) throw new Error(failure.detail);
      throw new CheckError('skipped', 'the link has no tries left');
    },
  });
}

/** Gets new access and Sync tokens each time, because a deploy can outlast them. */
async function checkSync(
  target: SmokeTarget,
  user: ExistingUser,
  { check, refreshedToken }: { readonly check: UserChecklist['check']; readonly refreshedToken: string | undefined },
): Promise<void> {
  const { keyId, syncEndpoint, recordPayload } = user;
  if (keyId === undefined || syncEndpoint === undefined) return;
  const syncToken = await check("existing user's Sync uid", async () => {
    const accessToken = refreshedToken ?? (await createAccessToken(target, user));
    // This sends the old key's id. A wrong key could get a new uid, which no rollback undoes.
    const token = await requestToken(target, { keyId, accessToken });
    if (token.api_endpoint !== syncEndpoint) throw await explainMove(target, syncEndpoint, token.api_endpoint);
    return token;
  });
  if (recordPayload === undefined) return;
  // The record is on the user's own node, whichever region is tested.
  const home = { ...target, storageUrl: new URL(syncEndpoint).origin, otherStorageUrl: undefined };
  const storage = () => connectToStorage(home, syncToken());
  await check("existing user's record", () => expectRecord(storage(), RECORD_PATH, recordPayload));
  await check("existing user's upload", () => checkSyncUploads(storage()));
}

/** A move off a node that an operator has closed or removed is not the release's fault. */
async function explainMove({ operator }: SmokeTarget, oldEndpoint: string, newEndpoint: string): Promise<CheckError> {
  const { origin } = new URL(oldEndpoint);
  const failure = new CheckError('failed', `the user was at ${oldEndpoint}, and is now at ${newEndpoint}`);
  if (new URL(newEndpoint).origin === origin) return failure;
  const { nodes } = await operator.listNodes({ service: SYNC_SERVICE });
  const isStillOpen = nodes.some(({ node, closed, down }) => oldEndpoint.startsWith(`${node}/`) && !closed && !down);
  return isStillOpen ? failure : new CheckError('skipped', `an operator has moved the users of ${origin}`);
}

async function fetchKey(
  target: SmokeTarget,
  session: Session,
): Promise<{ readonly kB: string; readonly keyId: string }> {
  const client = clientOf(target);
  const { kB } = await client.fetchKeys({ keyFetchToken: '', ...session });
  return { kB, keyId: await readSyncKeyId(client, session, kB) };
}

async function createAccessToken(target: SmokeTarget, { sessionToken }: ExistingUser): Promise<string> {
  return (await clientOf(target).accessToken(sessionToken, FIREFOX_SYNC)).access_token;
}
