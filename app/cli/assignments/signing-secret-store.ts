/** Reads and updates the token servers' signing secret, in a local file or in Secrets Manager. */

import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { datedSecrets } from '../../domain/assignments/node-secrets.ts';
import { type SigningSecret, signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { writeSecretFile } from '../../platform/secret-file.ts';
import { readJsonSecret } from '../../platform/secrets.ts';
import { timeoutOptions, withClient } from '../aws.ts';

const FILE_PREFIX = 'file:';
const SECRETS_MANAGER_PREFIX = 'secretsmanager:';
const MAX_ATTEMPTS = 5;

/** @throws Error when the reference is missing, or the secret cannot be read. */
export function readSigningSecret(reference: string): Promise<SigningSecret> {
  if (reference === '') throw new Error("this command needs the nodes' secrets: pass --signing-secret");
  return readJsonSecret(reference, signingSecretSchema);
}

/**
 * Updates the secrets that a node shares with the token servers, which reload them within 30 seconds.
 * @param change returns its argument to leave the secret unchanged.
 * @returns the updated secret.
 */
export async function changeNodeSecrets(
  reference: string,
  node: string,
  change: (secret: SigningSecret) => SigningSecret,
): Promise<SigningSecret> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const current = await readSigningSecret(reference);
    const changed = change(current);
    if (changed === current) return current;
    const validation = signingSecretSchema.safeParse(changed);
    if (!validation.success) throw new Error(`cannot store a secret for ${node}: ${z.prettifyError(validation.error)}`);
    await writeSigningSecret(reference, validation.data);
    const stored = await readSigningSecret(reference);
    // Verify the write, because a concurrent read-modify-write by another operator may have overwritten it.
    if (isDeepStrictEqual(datedSecrets(stored.nodeSecrets, node), datedSecrets(changed.nodeSecrets, node)))
      return stored;
  }
  throw new Error('the node secrets were modified concurrently: try again');
}

async function writeSigningSecret(reference: string, secret: SigningSecret): Promise<void> {
  const text = JSON.stringify(secret);
  if (reference.startsWith(FILE_PREFIX)) {
    await writeSecretFile(reference.slice(FILE_PREFIX.length), text, { replace: true });
    return;
  }
  const { PutSecretValueCommand, SecretsManagerClient } = (await import('@aws-sdk/client-secrets-manager')).default;
  const put = new PutSecretValueCommand({
    SecretId: reference.slice(SECRETS_MANAGER_PREFIX.length),
    SecretString: text,
  });
  await withClient(new SecretsManagerClient({}), (client) => client.send(put, timeoutOptions()));
}
