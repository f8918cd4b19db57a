/** `picl-idp store import-secrets`: copies the secrets that stored data depends on from a box to an environment. */

import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/platform/terminal/output.ts';
import { assertSameHost, type Identity, readBoxIdentity, secretForTarget } from '../../app/store-move/identity.ts';
import type { Environment } from '../../regions/schema.ts';
import { declaredNodes } from '../aws/secrets/declared-secrets.ts';
import { identitySecretsOf } from '../aws/secrets/identity.ts';
import { environmentKeysTarget, type KeysTarget } from '../aws/secrets/keys-target.ts';
import { reconcileNodeSecrets } from '../aws/secrets/node-secrets.ts';
import { areInSync, waitForReplicasAndPrint } from '../aws/secrets/replicas.ts';
import type { SecretStore } from '../aws/secrets/secret-store.ts';

export interface ImportOptions {
  readonly data: string;
  readonly replace: boolean;
  readonly json: boolean;
}

/** Checks all secrets before it writes one. Safe to repeat. @returns the exit code. */
export async function importSecrets(
  environment: Environment,
  { data, replace, json }: ImportOptions,
  output: Output,
): Promise<number> {
  const keys = environmentKeysTarget(environment);
  const box = await readBoxIdentity(resolve(data));
  assertSameHost(box, { owner: environment.name, host: environment.accountsName });
  using cleanup = new DisposableStack();
  const store = cleanup.adopt(await keys.openStore(), (opened) => opened.close());
  const plan = await planImport(box, { keys, store, replace });
  for (const { secret, value, state } of plan) {
    if (state !== 'unchanged') await store.replace(secret, value);
    if (!json) output.log(`${secret.name}: ${state}`);
  }
  const reconciled = await reconcileNodeSecrets(keys.secrets, store);
  const declared = [...new Set([...plan.map(({ secret }) => secret), ...reconciled])];
  const replicated = await waitForReplicasAndPrint(declared, { store, json, output });
  const secrets = plan.map(({ secret: { name }, state }) => ({ name, state }));
  if (json) output.log(JSON.stringify({ environment: environment.name, secrets }));
  if (replace)
    output[json ? 'error' : 'log']('Run an instance refresh for the dbwriters, keysigners and token servers.');
  return areInSync(replicated) ? EXIT_OK : EXIT_FAILURE;
}

async function planImport(
  box: Identity,
  { keys, store, replace }: { keys: KeysTarget; store: SecretStore; replace: boolean },
) {
  const plan = [];
  for (const { secret, schema } of identitySecretsOf(keys)) {
    const stored = await store.stateOf(secret);
    if (stored === undefined) throw new Error(`${secret.name} does not exist: run npx cdk deploy ${secret.stackName}`);
    const old = stored.currentVersion === undefined ? undefined : await store.read(secret, schema);
    const value = secretForTarget(box.secrets.get(secret.shortName), old, declaredNodes(keys.secrets));
    const state = old === undefined ? 'imported' : isDeepStrictEqual(old, value) ? 'unchanged' : 'replaced';
    if (state === 'replaced' && !replace)
      throw new Error(
        `${secret.name} already has another value. Pass --replace only if ${keys.environment} has no accounts, because they could no longer be decrypted`,
      );
    plan.push({ secret, value, state });
  }
  return plan;
}
