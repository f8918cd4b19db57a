/**
 * Manages the stacks of a rehearsal (the local emulation of AWS) with CloudFormation semantics, on top of the
 * deployment engine in `tools/trial`.
 */

import { isDeepStrictEqual } from 'node:util';
import type { AssembledStack } from '../../cli/assembly.ts';
import type { Deployment, ResourceFailure } from '../trial/deploy.ts';
import { stacksInOrder } from '../trial/order.ts';
import type { Deployment as Stacks } from './aws/deployment.ts';
import { createStackSteps, DELETE_COMPLETE, formatResourceErrors, isStuck, type StackEntry } from './stack-steps.ts';

export interface RehearsedStacks extends Stacks {
  readonly stacks: readonly StackEntry[];
  /**
   * Creates new stacks and updates existing ones. A failed update rolls back and aborts the deployment.
   * @throws Error that lists the rejected resources or the failed instance refresh.
   */
  deploy(wanted: readonly AssembledStack[], say: (line: string) => void): Promise<void>;
  /** Sends a progress line to all callers that are waiting for a deployment. */
  say(line: string): void;
}

/** @param onChange awaited after a stack is created, updated or deleted, to update the network and DNS. */
export function createStacks(deployment: Deployment, onChange: () => Promise<void>): RehearsedStacks {
  const steps = createStackSteps(deployment, onChange);
  const entries: StackEntry[] = [];
  const listeners = new Set<(line: string) => void>();
  const say = (line: string) => listeners.forEach((one) => void one(line));
  const findActive = (name: string) => entries.find((one) => one.name === name && one.status !== DELETE_COMPLETE);
  const deployAll = async (wanted: readonly AssembledStack[]) => {
    const faults: ResourceFailure[] = [];
    for (const stack of stacksInOrder(wanted)) {
      const entry = findActive(stack.name);
      if (entry === undefined) {
        const created = await steps.create(stack);
        entries.push(created.entry);
        faults.push(...created.faults);
        say(`created ${stack.name}`);
      } else if (entry.status === 'CREATE_FAILED' || isStuck(entry) || !isSame(entry.assembled, stack)) {
        say(`updating ${stack.name}`);
        await steps.update(entry, stack);
        say(`updated ${stack.name}`);
      } else say(`${stack.name} has no changes`);
    }
    return faults;
  };
  return {
    get stacks() {
      return entries;
    },
    delete: async ({ id }) => {
      const entry = entries.find((one) => one.id === id);
      if (entry === undefined || entry.status === DELETE_COMPLETE || entry.status === 'DELETE_IN_PROGRESS') return;
      if (entry.assembled.terminationProtection)
        throw new Error(`Stack [${entry.name}] cannot be deleted while TerminationProtection is enabled`);
      void steps.remove(entry);
    },
    cancelUpdate: async ({ id }) => {
      const entry = entries.find((one) => one.id === id);
      if (entry?.status !== 'UPDATE_IN_PROGRESS')
        throw new Error(`CancelUpdateStack cannot be called from current stack status`);
      entry.isCancelled = true;
    },
    continueRollback: async ({ id }) => {
      const entry = entries.find((one) => one.id === id);
      if (entry?.status !== 'UPDATE_ROLLBACK_FAILED')
        throw new Error(`Stack:${id} is in ${entry?.status} state and can not continue rollback`);
      void steps.rollBack(entry, 'User Initiated');
    },
    say,
    deploy: async (wanted, listener) => {
      listeners.add(listener);
      const faults = await deployAll(wanted).finally(() => listeners.delete(listener));
      if (faults.length > 0)
        throw new Error(`the AWS emulator rejected these resources:\n${formatResourceErrors(faults)}`);
    },
  };
}

/** A stack with an unchanged template and tags is skipped, even if its imported values have changed. */
function isSame(one: AssembledStack, other: AssembledStack): boolean {
  return isDeepStrictEqual(one.template, other.template) && isDeepStrictEqual(one.tags, other.tags);
}
