/**
 * Checks the key derivation that the sign-in pages run. A test account cannot show a change to it, because this command
 * would use the changed code both to create the account and to sign in.
 */

import { hash } from 'node:crypto';
import { deriveCredentials } from '../../app/client/onepw.ts';
import { deriveSyncKey } from '../../app/client/scoped-keys.ts';

/** Existing users' passwords and keys depend on this result, so it must never change. */
const RESULT_HASH = 'c6878edaa286bd746fe45c982c80a5ef666a8e8d37d68a370d6b9c184d5b2417';

export async function isClientDerivationUnchanged(): Promise<boolean> {
  // The inputs are those of the onepw protocol's test vectors.
  const { authPW, unwrapBkey } = await deriveCredentials('andré@example.org', 'pässwörd');
  const { kid, k } = deriveSyncKey({ kB: Buffer.from(unwrapBkey).toString('hex'), keysChangedAt: 0 });
  return hash('sha256', [authPW, kid, k].join()) === RESULT_HASH;
}
