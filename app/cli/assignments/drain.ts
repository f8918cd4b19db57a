/** `picl-idp nodes drain`: unassigns the users of a storage node at a limited rate. */

import { setTimeout } from 'node:timers/promises';
import { UNASSIGN_BATCH_MAX } from '../../dbwriter-protocol/node-commands.ts';
import type { NodeWriter } from '../../dbwriter-protocol/table.ts';
import { retry } from '../../platform/concurrency/waiting.ts';
import { EXIT_FAILURE, EXIT_OK, type Output, progressLine } from '../../platform/terminal/output.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import { withDbwriters } from '../dbwriter-target.ts';
import { availableNodes, printOutcome, type ServiceOptions } from './outcomes.ts';

/** A pass finds only the users who arrived during the previous one, so the second or third finds none. */
const PASSES_MAX = 10;
/** A drain can take hours, so each page waits a minute for a store that is unavailable. */
const RETRIES_MAX = 12;
const RETRY_MS = 5000;

interface DrainOptions extends ServiceOptions {
  readonly perSecond: number;
  readonly dryRun: boolean;
}

/** @returns the exit code, which is 0 once the node has no users. */
export function drainNode(node: string, options: DrainOptions, output: Output): Promise<number> {
  const { service, perSecond, dryRun, json } = options;
  return withDbwriters(options, async (writer) => {
    const { nodes } = await writer.listNodes({ service });
    const nodeRecord = nodes.find((candidate) => candidate.node === node);
    if (nodeRecord === undefined) {
      return printOutcome({ outcome: 'unknown-node' }, 'drained', { json, output, subject: node });
    }
    if (dryRun) {
      output.log(json ? JSON.stringify({ node, users: nodeRecord.load }) : `${nodeRecord.load} users are on ${node}`);
      return EXIT_OK;
    }
    if (nodeRecord.load > 0 && availableNodes(nodes, node).length === 0) {
      output.error(`no other node has capacity for the ${nodeRecord.load} users of ${node}: add one first`);
      return EXIT_FAILURE;
    }
    await writer.updateNode({ service, node, closed: true });
    const progress = progressLine(options);
    const printProgress = (moved: number) => progress.print(`${moved} of about ${nodeRecord.load} users moved`);
    const moved = await moveUsers(writer, { service, node, perSecond, printProgress }).finally(() => progress.end());
    output.log(
      json
        ? JSON.stringify({ node, moved })
        : `${moved} users were unassigned from ${node}: each gets another node at the next sign-in`,
    );
    return EXIT_OK;
  });
}

interface MoveOptions {
  readonly service: string;
  readonly node: string;
  readonly perSecond: number;
  readonly printProgress: (moved: number) => void;
  readonly sleep?: (ms: number) => Promise<unknown>;
}

/**
 * Unassigns a closed node's users, until a whole pass finds none. On Cassandra, a user whose key changes during a pass
 * can get a uid behind the cursor.
 * @returns the number of users, without those that a failed request has moved
 */
export async function moveUsers(
  writer: Pick<NodeWriter, 'unassignNode'>,
  { service, node, perSecond, printProgress, sleep = setTimeout }: MoveOptions,
): Promise<number> {
  const movePage = (after: string | undefined, usersMax: number) =>
    retry(() => writer.unassignNode({ service, node, after, usersMax }), {
      shouldRetry: (error, attempt) => error instanceof StoreUnavailable && attempt <= RETRIES_MAX,
      pause: () => sleep(RETRY_MS),
    });
  const pacedPageSize = Math.min(perSecond, UNASSIGN_BATCH_MAX);
  let pageSize = pacedPageSize;
  let moved = 0;
  for (let pass = 0; pass < PASSES_MAX; pass += 1) {
    const movedBefore = moved;
    let cursor: string | undefined;
    do {
      const { unassigned, next } = await movePage(cursor, pageSize);
      // Cassandra also lists users who have left. A later pass or a resumed drain skips them in large pages.
      pageSize = unassigned === 0 ? UNASSIGN_BATCH_MAX : pacedPageSize;
      moved += unassigned;
      cursor = next;
      printProgress(moved);
      if (unassigned > 0 && cursor !== undefined) await sleep((1000 * unassigned) / perSecond);
    } while (cursor !== undefined);
    if (moved === movedBefore) return moved;
  }
  throw new Error(
    `${node} still gets new users after ${PASSES_MAX} passes: check that it is closed, and drain it again`,
  );
}
