/** `picl-idp nodes drain`: unassigns the users of a Sync storage node at a limited rate. */

import { setTimeout as sleep } from 'node:timers/promises';
import { UNASSIGN_BATCH_MAX } from '../../storage/commands/node-commands.ts';
import type { NodeWriter } from '../../storage/commands/table.ts';
import { withDbwriters } from '../dbwriter-target.ts';
import { EXIT_FAILURE, EXIT_OK, type Output, progressLine } from '../options.ts';
import { openNodes, printOutcome, type ServiceOptions } from './outcomes.ts';

interface DrainOptions extends ServiceOptions {
  readonly perSecond: number;
  readonly dryRun: boolean;
}

/** @returns the exit code, which is 0 once the node has no users. */
export function drainNode(node: string, options: DrainOptions, output: Output): Promise<number> {
  const { service, perSecond, dryRun, json } = options;
  return withDbwriters(options, async (writer) => {
    const { nodes } = await writer.listNodes({ service });
    const found = nodes.find((one) => one.node === node);
    if (found === undefined) {
      return printOutcome({ outcome: 'unknown-node' }, 'drained', { json, output, about: node });
    }
    if (dryRun) {
      output.log(json ? JSON.stringify({ node, users: found.load }) : `${found.load} users are on ${node}`);
      return EXIT_OK;
    }
    if (found.load > 0 && openNodes(nodes, node).length === 0) {
      output.error(`no other node has capacity for the ${found.load} users of ${node}: add one first`);
      return EXIT_FAILURE;
    }
    await writer.updateNode({ service, node, closed: true });
    const progress = progressLine(options);
    const printProgress = (moved: number) => progress.print(`${moved} of about ${found.load} users moved`);
    const moved = await moveUsers(writer, { service, node, perSecond, printProgress });
    progress.end();
    output.log(
      json
        ? JSON.stringify({ node, moved })
        : `${moved} users were unassigned from ${node}: each gets another node at the next sign-in`,
    );
    return EXIT_OK;
  });
}

interface Move {
  readonly service: string;
  readonly node: string;
  readonly perSecond: number;
  readonly printProgress: (moved: number) => void;
}

async function moveUsers(writer: NodeWriter, { service, node, perSecond, printProgress }: Move): Promise<number> {
  const usersMax = Math.min(perSecond, UNASSIGN_BATCH_MAX);
  let moved = 0;
  let after: string | undefined;
  do {
    const { unassigned, next } = await writer.unassignNode({ service, node, after, usersMax });
    moved += unassigned;
    after = next;
    printProgress(moved);
    if (unassigned > 0 && after !== undefined) await sleep((1000 * unassigned) / perSecond);
  } while (after !== undefined);
  return moved;
}
