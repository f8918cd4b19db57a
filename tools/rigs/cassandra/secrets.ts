/** Generates a test cluster's secrets with the production code, and stores them in files instead of Secrets Manager. */

import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { fillSecrets, generateSecretValue } from '../../../cli/aws/secrets/fill.ts';
import { openFileStore, secretFile } from '../../../cli/keys/file-store.ts';
import { CLUSTER_FILE_ENVIRONMENT, clusterSecrets } from '../../../cli/keys/target.ts';
import { allRegions, type TestClusterDescription } from './plan.ts';

/** Creates all missing secrets. */
export async function createClusterSecrets(description: TestClusterDescription): Promise<void> {
  const { secretsFolder: folder } = description;
  const secrets = clusterSecrets(allRegions(description).flatMap(({ nodes }) => nodes));
  for (const { name } of secrets) await mkdir(dirname(secretFile(folder, name)), { recursive: true, mode: 0o700 });
  const store = openFileStore(folder);
  const deps = {
    store,
    environment: CLUSTER_FILE_ENVIRONMENT,
    now: Date.now,
    dryRun: false,
    onFilled: () => undefined,
  };
  await fillSecrets(secrets, deps);
}

/**
 * Renews all node certificates. Tests cannot use `picl-idp keys renew` for this, because that command skips
 * certificates that are less than two hours old.
 */
export async function renewCertificates({ regions, secretsFolder }: TestClusterDescription): Promise<void> {
  const secrets = clusterSecrets(regions.flatMap(({ nodes }) => nodes));
  const deps = { store: openFileStore(secretsFolder), environment: CLUSTER_FILE_ENVIRONMENT, now: Date.now, secrets };
  for (const secret of secrets.filter(({ kind }) => kind === 'ring-node'))
    await deps.store.replace(secret, await generateSecretValue(secret, deps));
}
