/** Decides what an import does with each secret. */

import { isDeepStrictEqual } from 'node:util';
import { decodeKeyring, keyringSecret, missingKeyId } from '../../app/services/dbwriter/keyring.ts';
import { IDENTITY_SECRETS } from '../../app/store-move/identity.ts';
import type { SecretValues } from './holder.ts';

/** A restored Cassandra cluster accepts only this login's password from the time of its backup. */
const CASSANDRA_OPERATOR = 'ring-role/operator';

export interface PlannedImport {
  readonly name: string;
  /**
   * `kept`: the environment's own value differs, and stays. `conflict`: it differs, and stored data may depend on either
   * value. `empty`: neither the environment nor the file has a value.
   */
  readonly state: 'imported' | 'replaced' | 'unchanged' | 'kept' | 'conflict' | 'empty';
  /** The value to write. */
  readonly value?: unknown;
}

/** With neither option, a conflict is reported. */
export interface ConflictOptions {
  readonly replace?: boolean;
  readonly keepExisting?: boolean;
}

interface PlanInput extends ConflictOptions {
  readonly escrowed: SecretValues;
  readonly current: SecretValues;
}

export function planImport(name: string, { escrowed, current, replace, keepExisting }: PlanInput): PlannedImport {
  const saved = escrowed.get(name);
  const own = current.get(name);
  if (own === undefined) return { name, state: saved === undefined ? 'empty' : 'imported', value: saved };
  if (saved === undefined) return { name, state: 'kept' };
  // `null` means that the value is not JSON, so even `--keep-existing` replaces it.
  if (own === null)
    return replace || keepExisting ? { name, state: 'replaced', value: saved } : { name, state: 'conflict' };
  // The login must keep trusting the CA of the running nodes.
  const value = name === CASSANDRA_OPERATOR ? { ...Object(own), password: Object(saved).password } : saved;
  if (isDeepStrictEqual(own, value)) return { name, state: 'unchanged' };
  if (keepExisting || !isNeededByData(name) || isLaterKeyring(own, saved)) return { name, state: 'kept' };
  return replace ? { name, state: 'replaced', value } : { name, state: 'conflict' };
}

/** Replacing any other login or certificate would only lock the services out of the databases that are running. */
function isNeededByData(name: string): boolean {
  const isIdentity = IDENTITY_SECRETS.some((secret) => secret.name === name);
  return isIdentity || name.startsWith('sync-node/') || name === CASSANDRA_OPERATOR;
}

/** A keyring that was rotated after the export decrypts all that the exported one does, and newer accounts too. */
function isLaterKeyring(own: unknown, saved: unknown): boolean {
  const [later, earlier] = [own, saved].map((value) => keyringSecret.safeParse(value).data);
  if (later === undefined || earlier === undefined) return false;
  return missingKeyId(decodeKeyring(later), decodeKeyring(earlier)) === undefined;
}
