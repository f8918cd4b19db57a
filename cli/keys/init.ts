/**
 * Runs `picl-idp keys init`, which generates the initial values of an environment's secrets, and prints its progress.
 */

import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/platform/terminal/output.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { type FilledSecret, fillSecrets } from '../aws/secrets/fill.ts';
import { sharesNodeSecrets } from '../aws/secrets/node-secrets.ts';
import type { ReplicatedSecret } from '../aws/secrets/replicas.ts';
import { areInSync, waitForReplicasAndPrint } from '../aws/secrets/replicas.ts';
import { openSecretStore } from '../aws/secrets/secret-store.ts';

const STATE_TEXTS: Readonly<Record<FilledSecret['state'], string>> = {
  made: 'created',
  kept: 'unchanged, already has a value',
  'would-make': 'would be created',
  updated: 'updated for Sync storage',
  'would-update': 'would be updated for Sync storage',
};
const SHARED_SECRETS_WARNING =
  'warning: token-signing gives all nodes the same secrets, so the storage instances could sign tokens for any node';

export interface InitOptions {
  readonly json: boolean;
  readonly dryRun: boolean;
}

/** @returns the exit code: 0 when every secret has its value in every region. */
export async function initKeys(
  environment: Environment,
  { dryRun, json }: InitOptions,
  output: Output,
): Promise<number> {
  const { name, account } = environment;
  const secrets = declaredSecrets(environment);
  if (secrets.length === 0) {
    if (json) output.log(JSON.stringify({ environment: name, dryRun, secrets: [] }));
    else output.log(`${name} declares no secrets: its single instance generates them`);
    return EXIT_OK;
  }
  await requireAccount({ account, region: primaryRegion(environment).name });
  const store = await openSecretStore();
  try {
    const onFilled = ({ secret, state }: FilledSecret) => {
      if (!json) output.log(`${secret.name}: ${STATE_TEXTS[state]}`);
    };
    const filled = await fillSecrets(secrets, { store, environment: name, now: Date.now, dryRun, onFilled });
    if (!dryRun && (await sharesNodeSecrets(secrets, store))) output.error(SHARED_SECRETS_WARNING);
    const replicated = dryRun ? [] : await waitForReplicasAndPrint(secrets, { store, json, output });
    if (json) output.log(JSON.stringify({ environment: name, dryRun, secrets: toJson(filled, replicated) }));
    return areInSync(replicated) ? EXIT_OK : EXIT_FAILURE;
  } finally {
    store.close();
  }
}

function toJson(filled: readonly FilledSecret[], replicated: readonly ReplicatedSecret[]) {
  const replicasByName = new Map(replicated.map(({ secret, replicas }) => [secret.name, replicas]));
  return filled.map(({ secret: { name, kind, region }, state }) => ({
    name,
    kind,
    region,
    state,
    replicas: replicasByName.get(name) ?? [],
  }));
}
