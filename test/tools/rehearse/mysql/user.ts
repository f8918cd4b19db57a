/**
 * Acts as an existing user of a rehearsal, in a process inside its sandbox: `user.ts ZONE USER_JSON`. It signs in unless
 * the user has a session, gets a Sync token with that session, and prints the user as JSON.
 */

import { makeBrowserIdKeyPair } from '../../../../app/client/browserid.ts';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import { type Credentials, syncHeaders } from '../../../../tools/rehearse/journey.ts';

export interface SyncingUser extends Credentials {
  readonly sessionToken: string;
  readonly kB: string;
  readonly syncUid: number;
}

const [zone, json = ''] = process.argv.slice(2);
const user: Credentials | SyncingUser = JSON.parse(json);
const { email, password } = user;
const tokensUrl = `https://tokens.${zone}/1.0/sync/1.5`;
const client = createAccountsClient({ url: `https://accounts.${zone}`, retriesMax: 0 });

const { sessionToken, kB } = 'sessionToken' in user ? user : await signIn();
const keyPair = await makeBrowserIdKeyPair();
const certificate = await client.signCertificate(sessionToken, { publicKey: keyPair.publicKey, durationMs: HOUR_MS });
const headers = await syncHeaders(keyPair, { certificate, kB, tokensUrl, lifetimeMs: HOUR_MS });
const response = await fetch(tokensUrl, { headers });
if (!response.ok) throw new Error(`the token server returned ${response.status}: ${await response.text()}`);
const { uid: syncUid } = (await response.json()) as { uid: number };
console.log(JSON.stringify({ email, password, sessionToken, kB, syncUid }));

async function signIn() {
  const session = await client.login({ email, password, keys: true });
  return { ...session, ...(await client.fetchKeys({ keyFetchToken: '', ...session })) };
}
