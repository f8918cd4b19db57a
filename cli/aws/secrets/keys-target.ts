/** The secrets that a command works on, and how to reach those of an environment. */

import { primaryRegion } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { requireAccount } from '../account.ts';
import { type DeclaredSecret, declaredSecrets } from './declared-secrets.ts';
import { openSecretStore, type SecretStore } from './secret-store.ts';

export interface KeysTarget {
  /** The target as command-line arguments: `prod` or `--ring FILE`. */
  readonly cliArguments: string;
  /** Used in the CAs' common names. */
  readonly environment: string;
  readonly secrets: readonly DeclaredSecret[];
  /** @throws WrongAccount */
  openStore(): Promise<SecretStore>;
  /** Lists a role's instances launched before the given time (epoch ms). */
  startedBefore(role: string, timeMs: number): Promise<readonly string[]>;
}

/** @throws RangeError for an environment without secrets. */
export function environmentKeysTarget(environment: Environment): KeysTarget {
  const { name, account } = environment;
  const secrets = declaredSecrets(environment);
  if (secrets.length === 0)
    throw new RangeError(
      `environment: got ${name}, expected a two-region environment; a single instance generates its own secrets`,
    );
  return {
    cliArguments: name,
    environment: name,
    secrets,
    openStore: async () => {
      await requireAccount({ account, region: primaryRegion(environment).name });
      return openSecretStore();
    },
    startedBefore: async (role, timeMs) =>
      (await import('./older-instances.ts')).startedBefore(environment, { role, moment: timeMs }),
  };
}
