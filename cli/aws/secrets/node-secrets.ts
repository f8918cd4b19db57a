/**
 * Keeps each `sync-node/REGION` equal to its node's part of `token-signing`. Storage instances read only that copy, so
 * they cannot sign tokens for another node.
 */

import { isDeepStrictEqual } from 'node:util';
import {
  nodeCopyOf,
  type SigningSecret,
  signingSecretSchema,
  withNodeSecret,
} from '../../../app/domain/assignments/signing-secret.ts';
import { type DeclaredSecret, declaredNodes, secretOfKind } from './declared-secrets.ts';
import type { SecretStore } from './secret-store.ts';

/** Adds a secret for each of the environment's nodes that has none. */
export function withDeclaredNodes(signing: SigningSecret, secrets: readonly DeclaredSecret[]): SigningSecret {
  // A start time of zero is valid whatever the clocks of the operator and the token servers say.
  return declaredNodes(secrets).reduce((current, node) => withNodeSecret(current, { node, now: 0 }), signing);
}

/**
 * Adds the missing node secrets to `token-signing`, and then corrects the copies. Skips secrets that have no value yet.
 * @returns the secrets that changed.
 */
export async function reconcileNodeSecrets(
  secrets: readonly DeclaredSecret[],
  store: SecretStore,
  { dryRun = false } = {},
): Promise<readonly DeclaredSecret[]> {
  if (!secrets.some(({ kind }) => kind === 'sync-node')) return [];
  const changed: DeclaredSecret[] = [];
  const update = async (secret: DeclaredSecret, change: (current: SigningSecret) => SigningSecret) => {
    const version = (await store.stateOf(secret))?.currentVersion;
    if (version === undefined) return undefined;
    const current = await store.read(secret, signingSecretSchema);
    const wanted = change(current);
    if (isDeepStrictEqual(wanted, current)) return current;
    changed.push(secret);
    if (dryRun) return wanted;
    await store.replaceVersion(secret, version, wanted);
    // A concurrent run may have stored its own secrets first.
    const stored = await store.read(secret, signingSecretSchema);
    if (isDeepStrictEqual(change(stored), stored)) return stored;
    throw new Error(`secret ${secret.name} does not show its new value yet: run this again`);
  };
  const signing = await update(secretOfKind(secrets, 'token-signing'), (current) =>
    withDeclaredNodes(current, secrets),
  );
  for (const secret of secrets) {
    const { nodeUrl } = secret;
    if (signing !== undefined && nodeUrl !== undefined) await update(secret, () => nodeCopyOf(signing, nodeUrl));
  }
  return changed;
}

/** Whether the environment's storage instances hold a secret that all other nodes accept too. */
export async function sharesNodeSecrets(secrets: readonly DeclaredSecret[], store: SecretStore): Promise<boolean> {
  if (!secrets.some(({ kind }) => kind === 'sync-node')) return false;
  const { nodeSecrets } = await store.read(secretOfKind(secrets, 'token-signing'), signingSecretSchema);
  return nodeSecrets.kind === 'shared';
}
