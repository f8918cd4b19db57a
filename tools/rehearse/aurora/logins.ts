/** Makes an environment's MySQL logins trust the emulated servers. */

import { tagOf } from '../../../cli/topology/assembly.ts';
import type { EmulatedAccount } from '../types.ts';

/** `keys init` stores the real RDS roots in the logins, and no emulated server can have a certificate from those. */
export async function trustRehearsalCa(
  { moto, registry, authority }: EmulatedAccount,
  kind: 'mysql-role' | 'sync-mysql-role' = 'mysql-role',
): Promise<void> {
  for (const { resource, physicalId: SecretId, stack } of registry.ofType('AWS::SecretsManager::Secret')) {
    if (tagOf(resource, 'picl-idp:secret') !== kind) continue;
    const call = (operation: string, parameters: object) =>
      moto.call({ service: 'secretsmanager', region: stack.region, operation, parameters });
    const { SecretString: text } = (await call('GetSecretValue', { SecretId })) as { SecretString: string };
    const SecretString = JSON.stringify({ ...JSON.parse(text), authorityPem: authority.certificate });
    await call('PutSecretValue', { SecretId, SecretString });
  }
}
