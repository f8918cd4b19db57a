/** Creates the account with which a region's probe signs in, and stores it in that region's secret. */

import { isDeepStrictEqual } from 'node:util';
import type { Session } from '../../app/client/client.ts';
import { SERVICE_ERRORS } from '../../app/domain/accounts/service-errors.ts';
import { CheckError, toCheckError } from '../../app/probe/checks/checklist.ts';
import { clientOf, FIREFOX_SYNC, fetchKeyId, requestToken } from '../../app/probe/checks/tokens.ts';
import { type ProbeSecret, probeSecretSchema } from '../../app/probe/config.ts';
import { hasProbe, syncNodesOf } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { probeSecretOf } from '../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../aws/secrets/secret-store.ts';
import { type SmokeTarget, withTarget } from '../smoke-test/access.ts';
import { acceptInvitation, invite } from '../smoke-test/account.ts';
import { checkSyncToken } from '../smoke-test/sync-token.ts';

/** The sign-in errors that only a new account cures. */
const UNUSABLE_ACCOUNT_ERRORS = [
  'UNKNOWN_ACCOUNT',
  'INCORRECT_PASSWORD',
  'INCORRECT_EMAIL_CASE',
  'LOGIN_WITH_OTHER_EMAIL',
  'ACCOUNT_LOCKED',
  'ACCOUNT_MUST_BE_RESET',
] as const;

interface ProbeAccount {
  readonly email: string;
  readonly uid: string;
  /** The node to which the account is assigned, if the probe syncs. */
  readonly storageUrl?: string | undefined;
}

/** Safe to repeat. @throws Error if the environment has no probe, or the region cannot create an account. */
export async function initProbe(environment: Environment, region: string): Promise<ProbeAccount> {
  if (!hasProbe(environment))
    throw new Error(`${environment.name} has no probe: set shape.twoRegions.probe to true, and deploy`);
  const declared = probeSecretOf(environment, region);
  await requireAccount({ account: environment.account, region: declared.region });
  using cleanup = new DisposableStack();
  const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  if ((await store.stateOf(declared))?.currentVersion === undefined)
    throw new Error(`${declared.name} has no value: deploy first, or run npx picl-idp keys init ${environment.name}`);
  const stored = await store.read(declared, probeSecretSchema);

  const account = await withTarget(environment, { region, accountName: `probe-${region}` }, (target) =>
    setUpProbeAccount(target, stored.password),
  );
  const { email, uid } = account;
  const storageUrls = syncsWithOwnNode(environment, account) ? ownNodesOf(environment) : [];
  const secret: ProbeSecret = { password: stored.password, account: { email, uid, storageUrls } };
  // A new version would outdate the escrow file.
  if (!isDeepStrictEqual(secret, stored)) await store.replace(declared, secret);
  return account;
}

/** Keeps an account that works, and assigns it to the target's storage node if that accepts users. */
export async function setUpProbeAccount(target: SmokeTarget, password: string): Promise<ProbeAccount> {
  const session = (await trySignIn(target, password)) ?? (await createAccount(target, password));
  const storageUrl = target.storageUrl === undefined ? undefined : await assignToNode(target, session);
  await clientOf(target).destroySession(session.sessionToken);
  return { email: target.email, uid: session.uid, storageUrl };
}

/** @returns undefined if the account is missing, locked or has another password. @throws Error during an outage. */
async function trySignIn(target: SmokeTarget, password: string): Promise<Session | undefined> {
  try {
    return await clientOf(target).login({ email: target.email, password, keys: true });
  } catch (error) {
    const { errno } = toCheckError(error);
    if (UNUSABLE_ACCOUNT_ERRORS.some((code) => SERVICE_ERRORS[code].errno === errno)) return undefined;
    throw error;
  }
}

/** Uses an invitation, which works while sign-up is closed. It replaces any account with this address. */
async function createAccount(target: SmokeTarget, password: string): Promise<Session> {
  const { link } = await invite(target);
  return (await acceptInvitation(clientOf(target), { email: target.email, link, password })).session;
}

/** @returns the node's URL, or undefined if the account has no node, and none accepts new users. */
async function assignToNode(target: SmokeTarget, session: Session): Promise<string | undefined> {
  const keyId = await fetchKeyId(target, session);
  const accessToken = (await clientOf(target).accessToken(session.sessionToken, FIREFOX_SYNC)).access_token;
  const token = await checkSyncToken(target, session.uid, { accessToken, keyId }).catch((error: unknown) => {
    const isEveryNodeClosed = error instanceof CheckError && error.verdict === 'skipped';
    if (!isEveryNodeClosed) throw error;
    // A closed node still serves the users that it has.
    return requestToken(target, { accessToken, keyId }).catch(() => undefined);
  });
  return token && new URL(token.api_endpoint).origin;
}

export function ownNodesOf(environment: Environment): string[] {
  return syncNodesOf(environment).map(({ nodeUrl }) => nodeUrl);
}

function syncsWithOwnNode(environment: Environment, { storageUrl = '' }: ProbeAccount): boolean {
  return ownNodesOf(environment).includes(storageUrl);
}

export function describeProbeAccount(environment: Environment, account: ProbeAccount): string {
  const signsIn = `the probe signs in as ${account.email}`;
  if (ownNodesOf(environment).length === 0) return signsIn;
  if (syncsWithOwnNode(environment, account)) return `${signsIn}, and syncs with ${account.storageUrl}`;
  return `${signsIn}, but does not sync, because no storage node of ${environment.name} accepts new users. Run this again once one does`;
}
