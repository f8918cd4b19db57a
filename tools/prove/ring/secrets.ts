/** Generates a test cluster's secrets with the production code, and stores them in files instead of Secrets Manager. */

import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { openFileStore, secretFile } from '../../../operator/keys/file-store.ts';
import { fillSecrets, makeValue } from '../../../operator/keys/fill.ts';
import { RING_OF_FILE, secretsOfRing } from '../../../operator/keys/target.ts';
import { everyRegion, type RingDescription } from './plan.ts';

/** Creates all missing secrets. */
export async function makeRingSecrets(description: RingDescription): Promise<void> {
  const { secretsFolder: folder } = description;
  const secrets = secretsOfRing(everyRegion(description).flatMap(({ nodes }) => nodes));
  for (const { name } of secrets) await mkdir(dirname(secretFile(folder, name)), { recursive: true, mode: 0o700 });
  const store = openFileStore(folder);
  const parts = { store, environment: RING_OF_FILE, now: Date.now, dryRun: false, onFilled: () => undefined };
  await fillSecrets(secrets, parts);
}

/** Renews all node certificates. `picl-idp keys renew` would skip those issued in the last two hours. */
export async function renewCertificates({ regions, secretsFolder }: RingDescription): Promise<void> {
  const secrets = secretsOfRing(regions.flatMap(({ nodes }) => nodes));
  const parts = { store: openFileStore(secretsFolder), environment: RING_OF_FILE, now: Date.now, secrets };
  for (const secret of secrets.filter(({ kind }) => kind === 'ring-node'))
    await parts.store.replace(secret, await makeValue(secret, parts));
}
