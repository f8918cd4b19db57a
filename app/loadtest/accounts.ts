/**
 * Provides test accounts to a load generator process: it picks existing accounts at random, and signs up new accounts.
 */

import { randomBytes, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AccountsClient, createAccountsClient, type Session } from '../client/client.ts';
import { NetworkError } from '../client/errors.ts';
import { readSecret } from '../platform/settings/secrets.ts';
import { type Http, REQUEST_TIMEOUT_MS } from './http.ts';
import type { Timed } from './open-loop.ts';
import type { Plan } from './plan.ts';
import { check, UnexpectedStatus } from './responses.ts';
import { seededAccounts } from './seeded-accounts.ts';

/**
 * The number of accounts to sign up before the run if the target has no seeded (pre-created) accounts. Each account may
 * request 2 certificates per second, so the process can request 40 per second.
 */
const FALLBACK_ACCOUNT_COUNT = 20;
const MAIL_POLL_INTERVAL_MS = 100;

export interface Account {
  readonly email: string;
  /**
   * The value that a real client derives from the password. Generators skip the derivation and use this value directly.
   */
  readonly authPW: string;
  readonly uid: string;
  readonly sessionToken: string;
  /** The account's Sync encryption key. */
  readonly kB: string;
}

export interface Accounts {
  readonly client: AccountsClient;
  /** Returns a random existing account. Scenarios must not change its password. */
  pickAccount(): Account;
  /** Creates an account, verifies its email address, and fetches its keys. */
  signUp(timed: Timed): Promise<Account>;
  fetchKb(session: Session | undefined): Promise<string>;
  /**
   * Polls the mail sink (a test inbox) for an email to this recipient that has `header`. Returns the header's value.
   */
  readCode(email: string, header: string): Promise<string>;
}

/** @param prepare sends setup requests, which run before the load starts and are not measured. */
export async function prepareAccounts(plan: Plan, http: Http, prepare: Timed): Promise<Accounts> {
  const { accountsUrl, mailUrl } = plan;
  const seeded = plan.seeded && {
    count: plan.seeded.accounts,
    ...seededAccounts(await readSecret(plan.seeded.secret)),
  };
  const client = createAccountsClient({
    url: accountsUrl,
    fetch: http.fetch,
    retriesMax: 0,
    timeoutMs: REQUEST_TIMEOUT_MS,
    // Skip the client-side password hashing: scenarios pass authPW in place of the password. `unwrapBkey`, the key
    // that decrypts kB, only has to be repeatable, so accounts that were not seeded use the reversed bytes of
    // authPW.
    deriveCredentials: async (email, authPW) => ({
      email,
      authPW,
      unwrapBkey: authPW === seeded?.authPW ? seeded.unwrapBkey : Buffer.from(authPW, 'hex').reverse(),
    }),
  });

  const fetchKb: Accounts['fetchKb'] = async (session) => {
    check(session?.keyFetchToken !== undefined, 'the response has no key fetch token');
    return (await client.fetchKeys({ keyFetchToken: session.keyFetchToken, unwrapBkey: session.unwrapBkey })).kB;
  };

  const readCode: Accounts['readCode'] = async (email, header) => {
    for (const deadline = Date.now() + REQUEST_TIMEOUT_MS; Date.now() < deadline; await sleep(MAIL_POLL_INTERVAL_MS)) {
      const { status, body } = await http.send(`${mailUrl}/mail/${email.split('@')[0]}`);
      if (status !== 200) throw new UnexpectedStatus(status);
      const mails = body as readonly { headers: Record<string, string> }[];
      const code = mails.findLast(({ headers }) => header in headers)?.headers[header];
      if (code !== undefined) return code;
    }
    throw new NetworkError('the email did not arrive');
  };

  const signUp: Accounts['signUp'] = async (timed) => {
    const email = `new-${randomBytes(10).toString('hex')}@loadtest.invalid`;
    const authPW = randomAuthPW();
    const request = { email, password: authPW, keys: true, ...(mailUrl === undefined ? { preVerified: true } : {}) };
    const session = await timed('sign-up', () => client.createAccount({ ...request, service: 'sync' }));
    const { uid, sessionToken } = session;
    if (mailUrl !== undefined) {
      const code = await timed('email', () => readCode(email, 'x-verify-code'));
      await timed('verify', () => client.verifyEmail({ uid, code }));
    }
    return { email, authPW, uid, sessionToken, kB: await timed('keys', () => fetchKb(session)) };
  };

  const fallbackAccounts: Account[] = [];
  while (seeded === undefined && fallbackAccounts.length < FALLBACK_ACCOUNT_COUNT)
    fallbackAccounts.push(await prepare('sign-up', () => signUp((_name, request) => request())));

  const pickAccount = (): Account => {
    if (seeded === undefined) return fallbackAccounts[randomInt(fallbackAccounts.length)] as Account;
    const accountIndex = randomInt(seeded.count);
    const { authPW, emailOf, uidOf, sessionTokenOf, kBOf } = seeded;
    return {
      authPW,
      email: emailOf(accountIndex),
      uid: uidOf(accountIndex),
      sessionToken: sessionTokenOf(accountIndex),
      kB: kBOf(accountIndex),
    };
  };
  return { client, pickAccount, signUp, fetchKb, readCode };
}

export function randomAuthPW(): string {
  return randomBytes(32).toString('hex');
}
