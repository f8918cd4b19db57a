/** What escrow needs from the place that holds an environment's secrets: Secrets Manager, or the volume of a box. */

import type { Output } from '../../app/platform/terminal/output.ts';

/** By name without the environment's prefix. A secret without a value has no entry. One that is not JSON is null. */
export type SecretValues = ReadonlyMap<string, unknown>;

export interface RecoverOptions {
  readonly dryRun: boolean;
  /** Whether to create a secret that no longer exists. */
  readonly recreate: boolean;
}

/** `undeleted`: a scheduled deletion was canceled. `recreated`: the secret was created again, without a value. */
export type Recovery = 'undeleted' | 'recreated';

export interface SecretHolder {
  readonly names: readonly string[];
  /** Identifies the current value of each secret that has one, without disclosing it. */
  versions(): Promise<ReadonlyMap<string, string>>;
  read(): Promise<SecretValues>;
  /** Makes deleted secrets writable again. Changes no value. */
  recover(options: RecoverOptions): Promise<ReadonlyMap<string, Recovery>>;
  /** Keeps each replaced value as the previous version. @returns whether all regions have all secrets. */
  write(values: SecretValues, options: { readonly json: boolean; readonly output: Output }): Promise<boolean>;
}
