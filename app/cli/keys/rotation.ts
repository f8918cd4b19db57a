/** Implements the signing key rotation steps on a key set file. */

import { resolve } from 'node:path';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import {
  createKeySet,
  type KeySet,
  keySetSchema,
  prepareNextKey,
  promoteNextKey,
  retirePreviousKeys,
} from '../../services/keysigner/key-set.ts';

export interface KeySetOptions {
  readonly file: string;
  readonly json: boolean;
}

type RotationStep = (keySet: KeySet, now: number) => KeySet | Promise<KeySet>;

export type StepName = 'show' | 'prepare' | 'promote' | 'retire';

const STEPS: Readonly<Record<StepName, RotationStep>> = {
  show: (keySet) => keySet,
  prepare: prepareNextKey,
  promote: promoteNextKey,
  retire: retirePreviousKeys,
};

/** Creates a key set file. Fails if the file exists. */
export async function createKeySetFile(options: KeySetOptions): Promise<void> {
  const keySet = await createKeySet(Date.now());
  await writeSecretFile(options.file, JSON.stringify(keySet), { replace: false });
  printKeys(keySet, options);
}

/** Applies one rotation step and prints the keys. */
export async function rotate(name: StepName, options: KeySetOptions): Promise<void> {
  const before = await readJsonSecret(`file:${resolve(options.file)}`, keySetSchema);
  const after = await STEPS[name](before, Date.now());
  if (after !== before) await writeSecretFile(options.file, JSON.stringify(after), { replace: true });
  printKeys(after, options);
}

function printKeys({ keys }: KeySet, { json }: KeySetOptions): void {
  const rows = keys.map(({ kid, state, since }) => ({ kid, state, since: new Date(since).toISOString() }));
  if (json) console.log(JSON.stringify(rows));
  else for (const { kid, state, since } of rows) console.log(`${state.padEnd(9)} ${kid}  since ${since}`);
}
