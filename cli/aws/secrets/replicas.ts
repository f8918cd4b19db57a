/** Waits for secrets to replicate to other regions and prints the progress. */

import { poll, systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { type Output, progressLine } from '../../../app/platform/terminal/output.ts';
import type { DeclaredSecret } from './declared-secrets.ts';
import type { ReplicaState, SecretStore } from './secret-store.ts';

/** Replication normally takes seconds, so a longer delay is reported to the operator. */
const REPLICATION_TIMEOUT_MS = 180_000;
const POLL_INTERVAL_MS = 2000;

export interface ReplicatedSecret {
  readonly secret: DeclaredSecret;
  readonly replicas: readonly ReplicaState[];
}

export function areInSync(replicated: readonly ReplicatedSecret[]): boolean {
  return replicated.every(({ replicas }) => replicas.every(({ state }) => state === 'in-sync'));
}

/** Waits until every replica is in sync, or has failed again after one retry. */
export async function waitForReplicasAndPrint(
  secrets: readonly DeclaredSecret[],
  { store, json, output }: { store: SecretStore; json: boolean; output: Output },
): Promise<readonly ReplicatedSecret[]> {
  const progress = progressLine({ json });
  const retried = new Set<string>();
  const read = async () => {
    const replicated: ReplicatedSecret[] = [];
    for (const secret of secrets) replicated.push({ secret, replicas: await store.replicasOf(secret) });
    const all = replicated.flatMap(({ secret, replicas }) => replicas.map((replica) => ({ secret, replica })));
    const failed = all.filter(({ replica }) => replica.state === 'failed');
    const toRetry = failed.filter(({ secret, replica }) => !retried.has(`${secret.name} ${replica.region}`));
    const inSync = all.filter(({ replica }) => replica.state === 'in-sync').length;
    progress.print(`replicas in other regions: ${inSync} of ${all.length} in sync`);
    for (const { secret, replica } of toRetry) {
      retried.add(`${secret.name} ${replica.region}`);
      await store.retryReplication(secret, replica.region);
    }
    return { replicated, isSettled: inSync + failed.length - toRetry.length === all.length };
  };
  const options = { clock: systemClock, timeoutMs: REPLICATION_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS };
  const { replicated } = await poll(options, read, ({ isSettled }) => isSettled);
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
