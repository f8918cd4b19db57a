/** `picl-idp nodes reset`: gives all users of a storage node new, empty storage, so that their devices upload again. */

import { PASSWORD_ADVICE_FOR_OPERATORS } from '../../platform/firefox/password-advice.ts';
import { askYesNo } from '../../platform/terminal/ask.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../platform/terminal/output.ts';
import type { NodeRecord } from '../../storage/assignment-ports.ts';
import { withDbwriters } from '../dbwriter-target.ts';
import { availableNodes, printOutcome, type ServiceOptions } from './outcomes.ts';

interface ResetOptions extends ServiceOptions {
  readonly lost: boolean;
  readonly yes?: boolean;
}

/**
 * Leaves the node's secret alone. Devices then switch as their tokens expire instead of all at once, and the command
 * works while the region that owns the secret is down.
 */
export function resetNode(node: string, options: ResetOptions, output: Output): Promise<number> {
  const { service, lost, json } = options;
  const printOptions = { json, output, subject: node };
  return withDbwriters(options, async (writer) => {
    const { nodes } = await writer.listNodes({ service });
    const record = nodes.find((candidate) => candidate.node === node);
    if (record === undefined) return printOutcome({ outcome: 'unknown-node' }, 'reset', printOptions);
    const shortage = explainShortage(record, nodes, lost);
    if (shortage !== undefined) {
      output.error(shortage);
      return EXIT_FAILURE;
    }
    const users = countUsers(record.load);
    if (!(await confirmReset(node, users, options))) {
      output.error(`${node} was not reset`);
      return EXIT_FAILURE;
    }
    const result = await writer.resetNode({ service, node, lost });
    if (json || result.outcome !== 'reset') return printOutcome(result, 'reset', printOptions);
    output.log(
      `${node} now has new, empty storage for about ${users}. Each device uploads all its data once its token expires, by default within an hour`,
    );
    if (lost) output.log(`A running Firefox keeps calling ${node} until it restarts, or gets a 401 from that URL`);
    if (!asks(options)) output.log(PASSWORD_ADVICE_FOR_OPERATORS);
    return EXIT_OK;
  });
}

/** @returns undefined unless the node's users must move, and the other nodes cannot take them */
function explainShortage(record: NodeRecord, nodes: readonly NodeRecord[], lost: boolean): string | undefined {
  const { node } = record;
  // Users keep their slots on an open node, even if it is full.
  const mustMove = lost || record.closed || record.down;
  const freeSlots = availableNodes(nodes, node).reduce((sum, { capacity, load }) => sum + capacity - load, 0);
  if (!mustMove || freeSlots >= record.load) return undefined;
  const fix = lost ? 'add a node' : `reopen it with picl-idp nodes update ${node} --no-closed --no-down`;
  return `${node} has ${countUsers(record.load)}, and the other nodes have capacity for ${freeSlots}: first ${fix}`;
}

/** Scripts have no terminal, and need no `--yes`. */
function asks({ yes }: ResetOptions): boolean {
  return !yes && process.stdin.isTTY;
}

async function confirmReset(node: string, users: string, options: ResetOptions): Promise<boolean> {
  if (!asks(options)) return true;
  return askYesNo(`${PASSWORD_ADVICE_FOR_OPERATORS}\nPermanently abandon the Sync data of ${users} on ${node}?`);
}

function countUsers(count: number): string {
  return count === 1 ? '1 user' : `${count} users`;
}
