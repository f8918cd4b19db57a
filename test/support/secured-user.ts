/** A user of an in-process accounts service who has two-step authentication and a recovery key. */

import { hash, randomUUID } from 'node:crypto';
import { createAccountsClient, type Session } from '../../app/client/client.ts';
import { AccountsError } from '../../app/client/errors.ts';
import type { AccountsService } from './accounts-service.ts';
import { enroll, totpCode } from './authenticator.ts';
import { PUBLIC_URL } from './store-fixture.ts';

/**
 * @param onResponse is called with the path, and throws to lose the response
 * @param options `isSalted` makes the keys depend on the email address, as those of a real client do
 */
export function clientOf(
  { app, fixture }: AccountsService,
  onResponse?: (path: string) => void,
  { isSalted = false } = {},
) {
  const secretOf = (email: string, password: string) => (isSalted ? `${email} ${password}` : password);
  return createAccountsClient({
    url: PUBLIC_URL,
    retriesMax: 0,
    now: () => fixture.clock.now,
    deriveCredentials: async (email, password) => ({
      email,
      authPW: hash('sha256', secretOf(email, password)),
      unwrapBkey: hash('sha3-256', secretOf(email, password), 'buffer'),
    }),
    fetch: async (url, init) => {
      const { statusCode, body } = await app.inject({
        method: init?.method as 'POST',
        url: String(url),
        headers: init?.headers as Record<string, string>,
        ...(typeof init?.body === 'string' && { payload: init.body }),
      });
      onResponse?.(new URL(String(url)).pathname);
      return new Response(body, { status: statusCode });
    },
  });
}

/** Resolves to the errno with which a request is rejected, or to `ok`. */
export function errnoOf(request: Promise<unknown>): Promise<number | 'ok'> {
  return request.then(
    () => 'ok',
    (error: unknown) => (error instanceof AccountsError ? error.errno : Promise.reject(error)),
  );
}

export async function plainUser(service: AccountsService, client = clientOf(service)) {
  const email = `${randomUUID()}@example.org`;
  const credentials = { email, password: 'first', keys: true };
  const first = await client.createAccount({ ...credentials, preVerified: true });
  const kBOf = async ({ keyFetchToken = '', unwrapBkey }: Session) =>
    (await client.fetchKeys({ keyFetchToken, unwrapBkey })).kB;
  const mails = () => service.fixture.mails.filter(({ to }) => to === email);
  return {
    client,
    email,
    credentials,
    kBOf,
    clock: service.fixture.clock,
    account: { uid: first.uid, normalizedEmail: email },
    owner: first.sessionToken,
    kB: await kBOf(first),
    login: async () => (await client.login(credentials)).sessionToken,
    mailKinds: () => mails().map(({ kind }) => kind),
    /** Follows a reset link. @returns the parameters of `resetAccount` */
    startReset: async () => {
      const { passwordForgotToken } = await client.sendForgotCode(email);
      const code = mails().findLast((mail) => mail.kind === 'reset-password')?.code ?? '';
      return { ...(await client.startReset(passwordForgotToken, code)), email, newPassword: 'second' };
    },
  };
}

export async function secure(user: Awaited<ReturnType<typeof plainUser>>) {
  const { client, owner, clock } = user;
  const factor = await enroll(client, owner, () => clock.now);
  const nextCode = () => {
    clock.now += 30_000;
    return totpCode(factor.secret, clock.now);
  };
  return { ...user, ...factor, nextCode, recoveryKey: await client.createRecoveryKey(owner, user) };
}
