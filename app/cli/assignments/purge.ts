/**
 * `picl-idp purge`: deletes users' data from the storage nodes that they no longer use, with the same DELETE
 * request that a client would send.
 */

import type { LocalStorage } from '../../box/node-secrets/local-storage.ts';
import { requestStorageNode } from '../../box/node-secrets/node-request.ts';
import { readSigningSecret } from '../../box/node-secrets/signing-secret-store.ts';
import type { NodeWriter } from '../../dbwriter-protocol/table.ts';
import { signingSecretOf } from '../../domain/assignments/node-secrets.ts';
import type { SigningSecret } from '../../domain/assignments/signing-secret.ts';
import { DAY_MS } from '../../platform/durations.ts';
import { EXIT_FAILURE, EXIT_OK, type Output, progressLine } from '../../platform/terminal/output.ts';
import { findLocalStorage, withDbwriters } from '../dbwriter-target.ts';
import type { ServiceOptions } from './outcomes.ts';

interface PurgeOptions extends ServiceOptions {
  readonly olderThan: number;
  readonly force: boolean;
  readonly dryRun: boolean;
}

const PAGE_SIZE = 20;
const REQUEST_TIMEOUT_MS = 60_000;
/** A node is skipped after this many consecutive failures, because it is down or has the wrong secret. */
const FAILURES_MAX = 5;

type AbandonedData = Extract<Awaited<ReturnType<NodeWriter['listLeftData']>>, { outcome: 'listed' }>['data'][number];
/**
 * `forgotten`: only the assignment record is dropped, because the node was removed, or is down and `--force` is
 * set. `left`: the data is skipped, because the node is down or this is a dry run.
 */
type PurgeOutcome = 'deleted' | 'forgotten' | 'left' | 'failed';

/** @returns the exit code, which is 1 if any deletion failed. */
export async function purge(options: PurgeOptions, output: Output): Promise<number> {
  const { service, olderThan, dryRun, json } = options;
  const leftBefore = Date.now() - olderThan * DAY_MS;
  const counts: Record<PurgeOutcome, number> = { deleted: 0, forgotten: 0, left: 0, failed: 0 };
  const failuresByNode = new Map<string, number>();
  const progress = progressLine(options);
  const local = await findLocalStorage(options);
  await withDbwriters(options, async (writer, signingSecret) => {
    const secret = await readSigningSecret(signingSecret);
    for await (const abandoned of listAbandonedData(writer, { service, leftBefore })) {
      const outcome = dryRun
        ? 'left'
        : await purgeOne(abandoned, { secret, local, failures: failuresByNode, options, output });
      counts[outcome] += 1;
      if (outcome === 'deleted' || outcome === 'forgotten') {
        const { uid, cursor } = abandoned;
        await writer.forgetData({ service, uid, cursor });
      }
      progress.print(`${counts.deleted} deleted, ${counts.failed} failed`);
    }
    // Recount each node's users. A dbwriter that crashed while assigning a user may have left the count too high.
    if (!dryRun) await writer.recountNodes({ service });
  });
  progress.end();
  output.log(json ? JSON.stringify(counts) : formatCounts(counts, dryRun));
  return counts.failed > 0 ? EXIT_FAILURE : EXIT_OK;
}

function formatCounts(
  { deleted, forgotten, left, failed }: Readonly<Record<PurgeOutcome, number>>,
  dryRun: boolean,
): string {
  if (dryRun) return `data of ${left} users would be deleted`;
  const otherCounts = `${forgotten} dropped with their nodes, ${left} left on nodes that are down, ${failed} failed`;
  return `data of ${deleted} users deleted, ${otherCounts}`;
}

async function* listAbandonedData(
  writer: NodeWriter,
  request: { readonly service: string; readonly leftBefore: number },
): AsyncGenerator<AbandonedData> {
  let after: string | undefined;
  do {
    const { data } = await writer.listLeftData({ ...request, after, rowsMax: PAGE_SIZE });
    yield* data;
    after = data.at(-1)?.cursor;
  } while (after !== undefined);
}

interface PurgeContext {
  readonly secret: SigningSecret;
  readonly local: LocalStorage | undefined;
  /** Consecutive failures per node. */
  readonly failures: Map<string, number>;
  readonly options: PurgeOptions;
  readonly output: Output;
}

async function purgeOne(
  abandoned: AbandonedData,
  { secret, local, failures: failuresByNode, options, output }: PurgeContext,
): Promise<PurgeOutcome> {
  const { node, isNodeDown } = abandoned;
  if (node === undefined) return 'forgotten';
  if (isNodeDown) return options.force ? 'forgotten' : 'left';
  const previousFailures = failuresByNode.get(node) ?? 0;
  if (previousFailures >= FAILURES_MAX) return 'failed';
  try {
    await deleteData({ ...abandoned, node }, secret, { service: options.service, local });
    failuresByNode.delete(node);
    return 'deleted';
  } catch (error) {
    failuresByNode.set(node, previousFailures + 1);
    output.error(
      `${node}: failed to delete the data of ${abandoned.uid}: ${error instanceof Error ? error.message : String(error)}`,
    );
    if (previousFailures + 1 === FAILURES_MAX)
      output.error(`${node}: failed ${FAILURES_MAX} times in a row, and is skipped`);
    return 'failed';
  }
}

/** Deletes all of a user's data on the node. @throws Error unless the node confirms that the data is gone. */
async function deleteData(
  abandoned: AbandonedData & { readonly node: string },
  { metricsKey, nodeSecrets }: SigningSecret,
  { service, local }: { readonly service: string; readonly local: LocalStorage | undefined },
): Promise<void> {
  const secret = signingSecretOf(nodeSecrets, abandoned.node, Date.now() / 1000);
  if (secret === undefined) throw new Error('the node has no secret');
  const user = {
    ...abandoned,
    generation: BigInt(abandoned.generation),
    keysChangedAt: BigInt(abandoned.keysChangedAt),
  };
  const request = {
    method: 'DELETE',
    path: '',
    service,
    user,
    secret,
    metricsKey,
    timeoutMs: REQUEST_TIMEOUT_MS,
    local,
  } as const;
  const { status, isStorage } = await requestStorageNode(request);
  if (status !== 200 && status !== 404) throw new Error(`the node responded with ${status}`);
  if (!isStorage) throw new Error(`the ${status} response did not come from a storage node`);
}
