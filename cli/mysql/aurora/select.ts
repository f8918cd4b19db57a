/** Lets a command that exists for both stores choose between an environment's Cassandra cluster and its MySQL. */

import { Option } from 'commander';
import type { Endpoint } from '../../../app/cli/options.ts';
import type { Environment, StoreKind } from '../../../regions/schema.ts';
import { importEnvironment } from '../../project/options.ts';

export interface StoreOptions {
  readonly store?: StoreKind | undefined;
  readonly ring?: string | undefined;
  readonly contact?: Endpoint | undefined;
}

export function storeOption(): Option {
  return new Option('--store <store>', 'which store of the environment (default: the one that its services use)')
    .choices(['cassandra', 'mysql'])
    .conflicts('ring');
}

/** @returns the environment if the command concerns its MySQL, and undefined if it concerns Cassandra. */
export async function selectMysql(
  name: string | undefined,
  { store, ring, contact }: StoreOptions,
): Promise<Environment | undefined> {
  if (name === undefined || ring !== undefined) return undefined;
  const environment = await importEnvironment(name);
  // Imported lazily to keep `--help` fast.
  const { servingStore } = await import('../../../regions/derived.ts');
  if ((store ?? servingStore(environment)) !== 'mysql') return undefined;
  if (contact !== undefined)
    throw new Error('--contact is for Cassandra: omit it, and the command forwards a port to MySQL itself');
  return environment;
}
