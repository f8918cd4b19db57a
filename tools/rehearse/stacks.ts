/**
 * Manages the stacks of a rehearsal (the local emulation of AWS) with CloudFormation semantics, on top of the
 * deployment engine in `tools/trial`.
 */

import { isDeepStrictEqual } from 'node:util';
import type { AssembledStack } from '../../cli/assembly.ts';
import type { Deployment, ResourceFailure } from '../trial/deploy.ts';
import { stacksInOrder } from '../trial/order.ts';
import type { Deployment as Stacks } from './aws/deployment.ts';
import {
  createStackSteps,
  DELETE_COMPLETE,
  formatResourceErrors,
  isUpdateBlocked,
  type StackEntry,
} from './stack-steps.ts';

export interface RehearsedStacks extends Stacks {
  readonly stacks: readonly StackEntry[];
  /**
   * Creates new stacks and updates existing ones. A failed update rolls back and aborts the deployment.
   * @throws Error that lists the rejected resources or the failed instance refresh.
   */
  deploy(stacksToDeploy: readonly AssembledStack[], report: (line: string) => void): Promise<void>;
  /** Sends a progress line to all callers that are waiting for a deployment. */
  report(line: string): void;
}

/** @param onChange awaited after a stack is created, updated or deleted, to update the network and DNS. */
export function createStacks(deployment: Deployment, onChange: () => Promise<void>): RehearsedStacks {
  const steps = createStackSteps(deployment, onChange);
  const entries: StackEntry[] = [];
  const listeners = new Set<(line: string) => void>();
  const report = (line: string) => listeners.forEach((listener) => void listener(line));
  const findActive = (name: string) =>
    entries.find((candidate) => candidate.name === name && candidate.status !== DELETE_COMPLETE);
  const deployAll = async (stacksToDeploy: readonly AssembledStack[]) => {
    const failures: ResourceFailure[] = [];
    for (const stack of stacksInOrder(stacksToDeploy)) {
      const entry = findActive(stack.name);
      if (entry === undefined) {
        const created = await steps.create(stack);
        entries.push(created.entry);
        failures.push(...created.faults);
        report(`created ${stack.name}`);
      } else if (entry.status === 'CREATE_FAILED' || isUpdateBlocked(entry) || !isUnchanged(entry.assembled, stack)) {
        report(`updating ${stack.name}`);
        await steps.update(entry, stack);
        report(`updated ${stack.name}`);
      } else report(`${stack.name} has no changes`);
    }
    return failures;
  };
  return {
    get stacks() {
      return entries;
    },
    delete: async ({ id }) => {
      const entry = entries.find((candidate) => candidate.id === id);
      if (entry === undefined || entry.status === DELETE_COMPLETE || entry.status === 'DELETE_IN_PROGRESS') return;
      if (entry.assembled.terminationProtection)
        throw new Error(`Stack [${entry.name}] cannot be deleted while TerminationProtection is enabled`);
      void steps.remove(entry);
    },
    cancelUpdate: async ({ id }) => {
      const entry = entries.find((candidate) => candidate.id === id);
      if (entry?.status !== 'UPDATE_IN_PROGRESS')
        throw new Error(`CancelUpdateStack cannot be called from current stack status`);
      entry.isCancelled = true;
    },
    continueRollback: async ({ id }) => {
      const entry = entries.find((candidate) => candidate.id === id);
      if (entry?.status !== 'UPDATE_ROLLBACK_FAILED')
        throw new Error(`Stack:${id} is in ${entry?.status} state and can not continue rollback`);
      void steps.rollBack(entry, 'User Initiated');
    },
    report,
    deploy: async (stacksToDeploy, listener) => {
      listeners.add(listener);
      const failures = await deployAll(stacksToDeploy).finally(() => listeners.delete(listener));
      if (failures.length > 0)
        throw new Error(`the AWS emulator rejected these resources:\n${formatResourceErrors(failures)}`);
    },
  };
}

/** A stack with an unchanged template and tags is skipped, even if its imported values have changed. */
function isUnchanged(deployed: AssembledStack, desired: AssembledStack): boolean {
  return isDeepStrictEqual(deployed.template, desired.template) && isDeepStrictEqual(deployed.tags, desired.tags);
}
