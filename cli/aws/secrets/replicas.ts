/** Waits for secrets to replicate to other regions and prints the progress. */

import { setTimeout as sleep } from 'node:timers/promises';
import { type Output, progressLine } from '../../../app/cli/options.ts';
import type { DeclaredSecret } from './declared-secrets.ts';
import { type ReplicatedSecret, waitForReplicas } from './fill.ts';
import type { SecretStore } from './secret-store.ts';

/** Replication normally takes seconds, so a longer delay is reported to the operator. */
const REPLICATION_TIMEOUT_MS = 180_000;

export function areInSync(replicated: readonly ReplicatedSecret[]): boolean {
  return replicated.every(({ replicas }) => replicas.every(({ state }) => state === 'in-sync'));
}

export async function waitForReplicasAndPrint(
  secrets: readonly DeclaredSecret[],
  { store, json, output }: { store: SecretStore; json: boolean; output: Output },
): Promise<readonly ReplicatedSecret[]> {
  const progress = progressLine({ json });
  const replicated = await waitForReplicas(secrets, {
    store,
    sleep,
    now: Date.now,
    timeoutMs: REPLICATION_TIMEOUT_MS,
    onProgress: ({ inSync, total }) => progress.print(`replicas in other regions: ${inSync} of ${total} in sync`),
  });
  progress.end();
  const outOfSync = replicated.flatMap(({ secret, replicas }) =>
    replicas.filter(({ state }) => state !== 'in-sync').map((replica) => ({ secret, replica })),
  );
  const count = replicated.reduce((sum, { replicas }) => sum + replicas.length, 0);
  if (!json && count > 0 && outOfSync.length === 0) output.log(`${count} replicas in other regions are in sync`);
  for (const { secret, replica } of outOfSync) {
    output.error(`${secret.name}: the replica in ${replica.region} is not in sync (${replica.detail}); run this again`);
  }
  return replicated;
}
