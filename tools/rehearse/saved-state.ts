/**
 * Saves and restores secrets between runs of `npm run rehearse -- --keep`. The data on retained volumes cannot be read
 * without them.
 */

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { writeFileAtomically } from '../../app/platform/files/atomic-file.ts';
import { type AssembledStack, asObject } from '../../cli/topology/assembly.ts';
import { MotoRefused } from '../moto/moto.ts';
import type { EmulatedAccount } from './types.ts';

const valuesSchema = z.record(z.string(), z.string());
const CASSANDRA_ROLE = 'ring-node';

/** Returns a function to call after each stack's creation. It does nothing unless `folder` has saved state. */
export function createStateRestorer(
  emulator: EmulatedAccount,
  folder: string,
  stacks: readonly AssembledStack[],
): (created: AssembledStack) => Promise<void> {
  const file = join(folder, 'secrets.json');
  if (!existsSync(file)) return async () => undefined;
  const neededByCassandra = stacks.filter(({ layer }) => layer === 'data' || layer === 'peering');
  const pending = new Set(neededByCassandra.map(({ name }) => name));
  return async ({ name, layer }) => {
    if (layer === 'secrets') await restoreSecrets(emulator, file, name);
    if (pending.delete(name) && pending.size === 0) await startCassandraNodes(emulator);
  };
}

async function restoreSecrets({ moto, registry }: EmulatedAccount, file: string, stackName: string): Promise<void> {
  const values = valuesSchema.parse(JSON.parse(await readFile(file, 'utf8')));
  for (const { declared, physicalId, stack } of registry.ofType('AWS::SecretsManager::Secret')) {
    const value = values[String(declared['Name'])];
    if (value === undefined || stack.name !== stackName) continue;
    const parameters = { SecretId: physicalId, SecretString: value };
    await moto.call({ service: 'secretsmanager', region: stack.region, operation: 'PutSecretValue', parameters });
  }
}

/** Saves all secrets. It is called after every change, so that a secret that Cassandra already uses is never lost. */
export async function saveSecrets({ moto, registry }: EmulatedAccount, folder: string): Promise<void> {
  const values: Record<string, string> = {};
  for (const { declared, physicalId, stack } of registry.ofType('AWS::SecretsManager::Secret')) {
    const call = { service: 'secretsmanager', region: stack.region, operation: 'GetSecretValue' };
    const response = await moto.call({ ...call, parameters: { SecretId: physicalId } }).catch((error: unknown) => {
      // The secret exists but has no value yet.
      if (error instanceof MotoRefused && error.name === 'ResourceNotFoundException') return undefined;
      throw error;
    });
    if (response !== undefined) values[String(declared['Name'])] = String(asObject(response as never)['SecretString']);
  }
  await writeFileAtomically(join(folder, 'secrets.json'), JSON.stringify(values), { mode: 0o600, isOnlyWriter: true });
}

/** Starts all nodes of an already initialized Cassandra cluster at once, as Auto Scaling does after an outage. */
async function startCassandraNodes({ moto, registry }: EmulatedAccount): Promise<void> {
  const launchTemplates = new Map(
    registry.ofType('AWS::EC2::LaunchTemplate').map((template) => [template.physicalId, template]),
  );
  for (const { declared, physicalId, stack } of registry.ofType('AWS::AutoScaling::AutoScalingGroup')) {
    const launchTemplate = launchTemplates.get(String(asObject(declared['LaunchTemplate'])['LaunchTemplateId']));
    if (!JSON.stringify(launchTemplate?.declared).includes(`"${CASSANDRA_ROLE}"`)) continue;
    const parameters = { AutoScalingGroupName: physicalId, DesiredCapacity: 1 };
    await moto.call({ service: 'autoscaling', region: stack.region, operation: 'SetDesiredCapacity', parameters });
  }
}
