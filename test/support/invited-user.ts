/** A user who accepts an operator's invitation with the client library. */

import { createAccountsClient } from '../../app/client/client.ts';
import { createAssertionKey, signClaims } from '../../app/domain/browserid/assertion-maker.ts';

/** Sets a password. @returns the user's credentials */
export async function setPassword(link: string, url: string): Promise<{ email: string; password: string }> {
  const { token = '', code = '', email = '' } = Object.fromEntries(new URL(link).searchParams);
  const client = createAccountsClient({ url });
  const password = 'an invited password';
  await client.resetAccount({
    accountResetToken: await client.verifyForgotCode(token, code),
    email,
    newPassword: password,
  });
  return { email, password };
}

/** Sets a password and signs in. @returns a storage token */
export async function acceptInvitation(link: string, { url, tokensUrl }: { url: string; tokensUrl: string }) {
  const client = createAccountsClient({ url });
  const { sessionToken } = await client.login(await setPassword(link, url));
  const key = createAssertionKey();
  const certificate = await client.signCertificate(sessionToken, {
    publicKey: key.publicKey as never,
    durationMs: 3_600_000,
  });
  const assertion = signClaims({ aud: new URL(tokensUrl).origin, exp: Date.now() + 60_000 }, key);
  const response = await fetch(tokensUrl, { headers: { authorization: `BrowserID ${certificate}~${assertion}` } });
  if (!response.ok) throw new Error(`the token server responded with ${response.status}: ${await response.text()}`);
  return (await response.json()) as { id: string; key: string; uid: number; api_endpoint: string };
}
