/**
 * Manages the stacks of a rehearsal (the local emulation of AWS) with CloudFormation semantics, on top of the
 * deployment engine in `tools/trial`.
 */

import type { AssembledStack } from '../../cli/topology/assembly.ts';
import type { Deployment, ResourceFailure } from '../trial/deploy.ts';
import { stacksInOrder } from '../trial/order.ts';
import type { Deployment as Stacks, SubmittedStack } from './aws/deployment.ts';
import {
  createStackEntry,
  createStackSteps,
  DELETE_COMPLETE,
  formatResourceErrors,
  isUpdateBlocked,
  REVIEW_IN_PROGRESS,
  type StackEntry,
  type StackHook,
} from './stack-steps.ts';

export interface RehearsedStacks extends Stacks {
  readonly stacks: readonly StackEntry[];
  /** Adds a stack in REVIEW_IN_PROGRESS. */
  add(name: string, stack: SubmittedStack): StackEntry;
  /** Creates or updates a stack. Resolves when that, or its rollback, has finished. */
  execute(entry: StackEntry, stack: SubmittedStack): Promise<readonly ResourceFailure[]>;
  /**
   * Deploys stacks without the CDK CLI, which is a faster way to set up a test.
   * @throws Error that lists the rejected resources of the first stack that fails.
   */
  deploy(stacksToDeploy: readonly AssembledStack[]): Promise<void>;
}

/**
 * @param onChange awaited after a stack's resources have changed, to update the network and DNS.
 * @param stabilize lets a test delay or fail a creation, an update or an update's rollback.
 */
export function createStacks(deployment: Deployment, onChange: StackHook, stabilize?: StackHook): RehearsedStacks {
  const steps = createStackSteps(deployment, onChange, stabilize);
  const entries: StackEntry[] = [];
  const add = (name: string, stack: SubmittedStack) => {
    const entry = createStackEntry(name, stack);
    entries.push(entry);
    return entry;
  };
  const execute = (entry: StackEntry, stack: SubmittedStack) => {
    if (isUpdateBlocked(entry)) throw new Error(`${entry.name} is in ${entry.status} and cannot be updated`);
    const operation = entry.status === REVIEW_IN_PROGRESS ? steps.create(entry, stack) : steps.update(entry, stack);
    entry.operation = operation;
    return operation;
  };
  return {
    get stacks() {
      return entries;
    },
    delete: async ({ id }) => {
      const entry = entries.find((candidate) => candidate.id === id);
      if (entry === undefined || entry.status === DELETE_COMPLETE || entry.status === 'DELETE_IN_PROGRESS') return;
      if (entry.isProtected)
        throw new Error(`Stack [${entry.name}] cannot be deleted while TerminationProtection is enabled`);
      if (entry.status.endsWith('_IN_PROGRESS') && entry.status !== REVIEW_IN_PROGRESS)
        throw new Error(`Stack [${entry.name}] cannot be deleted while in status ${entry.status}`);
      entry.operation = steps.remove(entry);
    },
    cancelUpdate: async ({ id }) => {
      const entry = entries.find((candidate) => candidate.id === id);
      if (entry?.status !== 'UPDATE_IN_PROGRESS')
        throw new Error(`CancelUpdateStack cannot be called from current stack status`);
      entry.cancellation.abort();
    },
    continueRollback: async ({ id }) => {
      const entry = entries.find((candidate) => candidate.id === id);
      if (entry?.status !== 'UPDATE_ROLLBACK_FAILED')
        throw new Error(`Stack:${id} is in ${entry?.status} state and can not continue rollback`);
      entry.operation = steps.rollBack(entry, 'User Initiated');
    },
    add,
    execute,
    deploy: async (stacksToDeploy) => {
      for (const stack of stacksInOrder(stacksToDeploy)) {
        const existing = entries.find(({ name, status }) => name === stack.name && status !== DELETE_COMPLETE);
        const entry = existing ?? add(stack.name, stack);
        entry.isProtected = stack.terminationProtection;
        const failures = await execute(entry, stack);
        if (entry.status.includes('ROLLBACK'))
          throw new Error(`${entry.name} is in ${entry.status}:\n${formatResourceErrors(failures)}`);
      }
    },
  };
}
