/** The secrets of a test ring, made by what makes an environment's, in files in place of Secrets Manager. */

import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { openFileStore, secretFile } from '../../../operator/keys/file-store.ts';
import { fillSecrets, makeValue } from '../../../operator/keys/fill.ts';
import { RING_OF_FILE, secretsOfRing } from '../../../operator/keys/target.ts';
import { everyRegion, type RingDescription } from './plan.ts';

/** Makes every secret that is not there yet. */
export async function makeRingSecrets(description: RingDescription): Promise<void> {
  const { secretsFolder: folder } = description;
  const secrets = secretsOfRing(everyRegion(description).flatMap(({ nodes }) => nodes));
  for (const { name } of secrets) await mkdir(dirname(secretFile(folder, name)), { recursive: true, mode: 0o700 });
  const store = openFileStore(folder);
  const parts = { store, environment: RING_OF_FILE, now: Date.now, dryRun: false, onFilled: () => undefined };
  await fillSecrets(secrets, parts);
}

/** As `picl-idp keys renew` does it, which leaves certificates of the last two hours alone. */
export async function renewCertificates({ regions, secretsFolder }: RingDescription): Promise<void> {
  const secrets = secretsOfRing(regions.flatMap(({ nodes }) => nodes));
  const parts = { store: openFileStore(secretsFolder), environment: RING_OF_FILE, now: Date.now, secrets };
  for (const secret of secrets.filter(({ kind }) => kind === 'ring-node'))
    await parts.store.replace(secret, await makeValue(secret, parts));
}
