/** Reads, undeletes and writes an environment's secrets in Secrets Manager, for escrow. */

import { SecretsManager } from '@aws-sdk/client-secrets-manager';
import * as z from 'zod';
import { isAwsError, timeoutOptions, wrapAwsError } from '../../app/platform/aws/aws.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { type DeclaredSecret, declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { reconcileNodeSecrets } from '../aws/secrets/node-secrets.ts';
import { areInSync, waitForReplicasAndPrint } from '../aws/secrets/replicas.ts';
import { openSecretStore } from '../aws/secrets/secret-store.ts';
import type { RecoverOptions, Recovery, SecretHolder } from './holder.ts';

const jsonOrNull = z.json().catch(null);

export async function openManagedSecrets(environment: Environment, cleanup: DisposableStack): Promise<SecretHolder> {
  const store = cleanup.adopt(await openSecretStore(), (opened) => opened.close());
  const client = cleanup.adopt(new SecretsManager({ region: primaryRegion(environment).name }), (opened) =>
    opened.destroy(),
  );
  const declared = declaredSecrets(environment);
  const byName = new Map(declared.map((secret) => [secret.name.split('/').slice(2).join('/'), secret]));
  const collect = async <Value>(find: (secret: DeclaredSecret) => Promise<Value | undefined>) => {
    const found = new Map<string, Value>();
    for (const [name, secret] of byName) {
      const value = await find(secret);
      if (value !== undefined) found.set(name, value);
    }
    return found;
  };
  const versionOf = async (secret: DeclaredSecret) => (await store.stateOf(secret))?.currentVersion;
  return {
    names: [...byName.keys()],
    versions: () => collect(versionOf),
    read: () => collect(async (secret) => ((await versionOf(secret)) ? store.read(secret, jsonOrNull) : undefined)),
    recover: (options) => collect((secret) => recoverSecret(client, secret, options)),
    write: async (values, { json, output }) => {
      for (const [name, secret] of byName) if (values.has(name)) await store.replace(secret, values.get(name));
      await reconcileNodeSecrets(declared, store);
      return areInSync(await waitForReplicasAndPrint(declared, { store, json, output }));
    },
  };
}

async function recoverSecret(
  client: SecretsManager,
  { name, kind, stackName, replicaRegions }: DeclaredSecret,
  { dryRun, recreate }: RecoverOptions,
): Promise<Recovery | undefined> {
  const fail = (cause: unknown) => Promise.reject(wrapAwsError(`cannot recover secret ${name}`, cause));
  const described = await client
    .describeSecret({ SecretId: name }, timeoutOptions())
    .catch((error: unknown) => (isAwsError(error, 'ResourceNotFoundException') ? undefined : fail(error)));
  if (described === undefined && !recreate)
    throw new Error(
      `${name} does not exist: run npx cdk deploy ${stackName}, or pass --recreate if that stack is already deployed`,
    );
  const recovery = described === undefined ? 'recreated' : described.DeletedDate && 'undeleted';
  if (dryRun) return recovery;
  const Tags = [{ Key: 'picl-idp:secret', Value: kind }];
  if (recovery === 'recreated') await client.createSecret({ Name: name, Tags }, timeoutOptions()).catch(fail);
  if (recovery === 'undeleted') await client.restoreSecret({ SecretId: name }, timeoutOptions()).catch(fail);
  // A secret can be deleted only after its replicas, and canceling the deletion does not bring them back.
  const AddReplicaRegions = replicaRegions
    .filter((region) => !described?.ReplicationStatus?.some(({ Region }) => Region === region))
    .map((Region) => ({ Region }));
  if (AddReplicaRegions.length > 0)
    await client.replicateSecretToRegions({ SecretId: name, AddReplicaRegions }, timeoutOptions()).catch(fail);
  return recovery;
}
