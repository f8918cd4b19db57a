/**
 * Checks the key derivation that the sign-in pages run. A test account cannot show a change to it, because this command
 * would use the changed code both to create the account and to sign in.
 */

import { hash } from 'node:crypto';
import { deriveCredentials, deriveTokenKeys } from '../../app/client/onepw.ts';
import { deriveSyncKey } from '../../app/client/scoped-keys.ts';
import { recoverKb } from '../../app/client/security.ts';
import type { Requests } from '../../app/client/transport.ts';

/** Existing users' passwords and keys depend on this result, so it must never change. */
const RESULT_HASH = 'c6878edaa286bd746fe45c982c80a5ef666a8e8d37d68a370d6b9c184d5b2417';
/** The same for their recovery keys. */
const RECOVERY_HASH = 'ea12ba326c291abd10713576dd9ba6559cba2fc505e58a91cad97a033dc2c185';
const ZERO_KEY = '00'.repeat(32);

export async function isClientDerivationUnchanged(): Promise<boolean> {
  // The inputs are those of the onepw protocol's test vectors.
  const { authPW, unwrapBkey } = await deriveCredentials('andré@example.org', 'pässwörd');
  const { kid, k } = deriveSyncKey({ kB: Buffer.from(unwrapBkey).toString('hex'), keysChangedAt: 0 });
  const post = async <Result>() => ({ recoveryData: ZERO_KEY }) as Result;
  const { recoveryKeyId, kB } = await recoverWithClient(post, 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567');
  return (
    hash('sha256', [authPW, kid, k].join()) === RESULT_HASH && hash('sha256', recoveryKeyId + kB) === RECOVERY_HASH
  );
}

/** Runs the reset page's code for a recovery key. @param post must sign the request itself */
export async function recoverWithClient(
  post: Requests['post'],
  recoveryKey: string,
): Promise<{ readonly recoveryKeyId: string; readonly kB: string }> {
  const token = deriveTokenKeys('accountResetToken', ZERO_KEY);
  // Wrapping kB with zeros leaves it as it is.
  const { recoveryKeyId, wrapKb } = await recoverKb(post, { token, recoveryKey, unwrapBkey: new Uint8Array(32) });
  return { recoveryKeyId, kB: wrapKb };
}
