/** Opens the place that holds an environment's secrets. */

import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { openBoxSecrets } from './box.ts';
import type { SecretHolder } from './holder.ts';
import { openManagedSecrets } from './secrets-manager.ts';

/** @throws WrongAccount */
export async function openSecretHolder(environment: Environment, cleanup: DisposableStack): Promise<SecretHolder> {
  await requireAccount({ account: environment.account, region: primaryRegion(environment).name });
  return environment.kind === 'box' ? openBoxSecrets(environment) : openManagedSecrets(environment, cleanup);
}
