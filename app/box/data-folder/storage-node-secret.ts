/** Creates the secret that a box's storage node shares with the token server, and replaces it after a restore. */

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  type SigningSecret,
  signingSecretSchema,
  withNewNodeSecret,
  withNodeSecret,
} from '../../domain/assignments/signing-secret.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret, secretFilePath } from '../../platform/settings/secrets.ts';
import type { DataFolder } from './data-folder.ts';
import { OLD_NODE_SECRETS_MARKER } from './replacing.ts';

interface StorageNodeOptions {
  /** Whether the node is the box's built-in storage service. @default false */
  readonly isBuiltIn?: boolean;
  /** The URLs that the built-in storage service has had. Each has its own secret. @default [] */
  readonly pastUrls?: readonly string[];
}

/**
 * Creates the node's secret, unless it has one. After a restore, the built-in storage service gets new secrets for its
 * current and past URLs, because the restored ones may have been revoked.
 * @param node the node's URL, or undefined if the box has no storage node
 */
export async function ensureStorageNodeSecret(
  { secrets, secretsFolder }: DataFolder,
  node: string | undefined,
  { isBuiltIn = false, pastUrls = [] }: StorageNodeOptions = {},
): Promise<void> {
  if (node === undefined) return;
  const secret = await readJsonSecret(secrets.tokenSigning, signingSecretSchema);
  const now = Date.now();
  // A restore writes this file if it takes the node secrets from the backup.
  const restoreMarkerFile = join(dirname(secretsFolder), OLD_NODE_SECRETS_MARKER);
  // Only `listed` secrets are stored per node. The other kinds are shared by all nodes or derived from one secret.
  const hasPerNodeSecrets = secret.nodeSecrets.kind === 'listed';
  const needsRenewal = isBuiltIn && hasPerNodeSecrets && existsSync(restoreMarkerFile);
  const updatedSecret = needsRenewal
    ? withReplacedNodeSecrets(secret, new Set([...pastUrls, node]), now)
    : withNodeSecret(secret, { node, now });
  if (updatedSecret !== secret)
    await writeSecretFile(secretFilePath(secrets.tokenSigning), JSON.stringify(updatedSecret), { replace: true });
  if (needsRenewal) await rm(restoreMarkerFile);
}

/** Gives each node a new secret that is valid at once (`from`), and deletes the node's older secrets (`others`). */
function withReplacedNodeSecrets(secret: SigningSecret, nodes: ReadonlySet<string>, now: number): SigningSecret {
  let updated = secret;
  for (const node of nodes) updated = withNewNodeSecret(updated, { node, now, from: now, others: 'dropped' });
  return updated;
}
