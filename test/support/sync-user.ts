/** A test user with an account on a box, who requests tokens as a Sync client does. */

import { createAccountsClient } from '../../app/client/client.ts';
import { createAssertionKey, signClaims } from '../../app/domain/browserid/assertion-maker.ts';
import type { TestBox } from '../../tools/rigs/box.ts';

export interface SyncUser {
  /** The BrowserID principal (`uid@host`) that services see. */
  readonly email: string;
  /** The user's real email address. */
  readonly mailbox: string;
  requestToken(): Promise<{ status: number; body: { id: string; key: string; uid: number; api_endpoint: string } }>;
}

export async function createSyncUser(box: TestBox, mailbox: string): Promise<SyncUser> {
  const client = createAccountsClient({ url: box.accountsUrl });
  const { uid, sessionToken } = await client.createAccount({
    email: mailbox,
    password: 'a password',
    preVerified: true,
  });
  const key = createAssertionKey();
  const certificate = await client.signCertificate(sessionToken, {
    publicKey: key.publicKey as never,
    durationMs: 3_600_000,
  });
  return {
    email: `${uid}@${new URL(box.accountsUrl).host}`,
    mailbox,
    requestToken: async () => {
      const claims = { aud: new URL(box.tokensUrl).origin, exp: Date.now() + 60_000 };
      const headers = { authorization: `BrowserID ${certificate}~${signClaims(claims, key)}` };
      const response = await fetch(box.tokensUrl, { headers });
      return { status: response.status, body: (await response.json()) as never };
    },
  };
}
