/** Opens a tunnel to the dbwriters of a clustered environment, and reads the secret that signs operator requests. */

import type { TargetOptions } from '../../app/cli/dbwriter-target.ts';
import { pairSecrets } from '../../app/platform/settings/secrets.ts';
import { internalName, secretReference } from '../../lib/model/names.ts';
import { HTTPS_PORT } from '../../lib/model/ports.ts';
import { servingRegions, servingStore } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { readDatabase } from '../aws/detached-aurora.ts';
import { declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../aws/secrets/secret-store.ts';
import { firstSuccess, openTunnel } from '../aws/tunnel.ts';

interface DbwriterTunnel {
  readonly target: TargetOptions;
  close(): Promise<void>;
}

/** @param regions tried in order. On MySQL they only locate the writer, because other dbwriters are on standby. */
export function reachDbwriters(
  environment: Environment,
  regions: readonly string[] = servingRegions(environment).map(({ name }) => name),
): Promise<DbwriterTunnel> {
  return firstSuccess(regions, async (region) => {
    await requireAccount({ account: environment.account, region });
    const database = servingStore(environment) === 'mysql' ? await readDatabase(environment, region) : undefined;
    return openDbwriterTunnel(environment, database?.writerRegion ?? region, region);
  });
}

/** Reaches the dbwriters of one region, even if they are on standby. Calls AWS only in the given regions. */
export async function openDbwriterTunnel(
  environment: Environment,
  region: string,
  secretRegion = region,
): Promise<DbwriterTunnel> {
  const { name } = environment;
  const secret = declaredSecrets(environment).find(({ shortName }) => shortName === 'operator-dbwriter');
  if (secret === undefined) throw new RangeError(`${name} declares no operator secret`);
  const host = internalName(environment, 'dbwriter');
  const secrets = await openSecretStore();
  const operatorSecret = await secrets
    .read({ ...secret, region: secretRegion }, pairSecrets)
    .finally(() => secrets.close());
  const contact = await openTunnel({
    environment: name,
    region,
    via: ['tokenserver', 'webhead'],
    host,
    remotePort: HTTPS_PORT,
  });
  const signingSecret = secretReference(environment, 'token-signing');
  const target = { data: '', dbwriter: `https://${host}`, contact, operatorSecret, signingSecret };
  return { target, close: contact.close };
}
