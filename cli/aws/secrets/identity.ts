/** Reads an environment's identity: the secrets and the host name that its stored data depends on. */

import { IDENTITY_SECRETS, type Identity } from '../../../app/store-move/identity.ts';
import type { Environment } from '../../../regions/schema.ts';
import { declaredNodes } from './declared-secrets.ts';
import { environmentKeysTarget, type KeysTarget } from './keys-target.ts';

/** Lists the secrets that an environment declares. With signing keys in KMS, it has no `idp-key-set`. */
export function identitySecretsOf({ secrets }: KeysTarget) {
  return IDENTITY_SECRETS.flatMap(({ name, schema }) =>
    secrets.filter(({ shortName }) => shortName === name).map((secret) => ({ secret, schema })),
  );
}

/** @throws Error for a target whose dbwriters may still have a replaced keyring, and would encrypt new accounts with it. */
export async function readEnvironmentIdentity(environment: Environment, isTarget: boolean): Promise<Identity> {
  const keys = environmentKeysTarget(environment);
  using cleanup = new DisposableStack();
  const store = cleanup.adopt(await keys.openStore(), (opened) => opened.close());
  const secrets = new Map<string, unknown>();
  for (const { secret, schema } of identitySecretsOf(keys)) {
    secrets.set(secret.shortName, await store.read(secret, schema));
    if (!isTarget || secret.kind !== 'sealing-keyring') continue;
    const stale = await keys.startedBefore('dbwriter', await store.changedAt(secret));
    if (stale.length > 0)
      throw new Error(`${secret.name} is newer than the dbwriters ${stale.join(', ')}: run an instance refresh first`);
  }
  return { owner: environment.name, host: environment.accountsName, secrets, ownNodes: declaredNodes(keys.secrets) };
}
