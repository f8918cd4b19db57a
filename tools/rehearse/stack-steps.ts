/**
 * Creates, updates, rolls back and deletes one stack in a rehearsal (the local emulation of AWS), and records the
 * statuses and events that CloudFormation would report.
 */

import type { AssembledStack } from '../../cli/assembly.ts';
import type { Deployment, ResourceFailure } from '../trial/deploy.ts';
import type { DeployedStack, StackEvent } from './aws/deployment.ts';

const STACK_RESOURCE_TYPE = 'AWS::CloudFormation::Stack';
export const DELETE_COMPLETE = 'DELETE_COMPLETE';

export interface StackEntry {
  /** The deployed template, which is also the target of a rollback. */
  assembled: AssembledStack;
  readonly name: string;
  readonly region: string;
  readonly id: string;
  readonly createdAt: number;
  readonly events: StackEvent[];
  status: string;
  reason?: string;
  outputs: DeployedStack['outputs'];
  isCancelled: boolean;
}

/** Each method resolves when the operation has finished. */
export interface StackSteps {
  /** @returns the new stack and any resource errors from the emulator. */
  create(stack: AssembledStack): Promise<{ readonly entry: StackEntry; readonly faults: readonly ResourceFailure[] }>;
  /** @throws Error if the update was rolled back, or the rollback failed. */
  update(entry: StackEntry, stack: AssembledStack): Promise<void>;
  rollBack(entry: StackEntry, reason: string): Promise<void>;
  remove(entry: StackEntry): Promise<void>;
}

/** @param onChange awaited after each change. */
export function createStackSteps(deployment: Deployment, onChange: () => Promise<void>): StackSteps {
  const remove = async (entry: StackEntry) => {
    const previousStatus = entry.status;
    const [exportInUse] = deployment.exportsInUse(entry.assembled);
    if (exportInUse !== undefined) {
      // Another stack imports this export. CloudFormation accepts such a delete request, but leaves the stack
      // unchanged.
      setStatus(
        entry,
        previousStatus,
        `Export ${exportInUse.name} cannot be deleted as it is in use by ${exportInUse.by.join(', ')}`,
      );
      return;
    }
    setStatus(entry, 'DELETE_IN_PROGRESS');
    try {
      await deployment.remove(entry.assembled);
      await onChange();
      setStatus(entry, DELETE_COMPLETE);
    } catch (error) {
      setStatus(entry, 'DELETE_FAILED', String(error));
    }
  };
  /** @returns the resource errors from the emulator. */
  const applyTemplate = async (entry: StackEntry, stack: AssembledStack) => {
    try {
      const failures = await deployment.deploy([stack]);
      entry.outputs = deployment.outputsOf(stack);
      await onChange();
      return failures;
    } catch (error) {
      // Rethrowing would leave the stack in progress forever.
      return [{ stack: stack.name, id: stack.name, type: STACK_RESOURCE_TYPE, message: String(error), waits: false }];
    }
  };
  const create = async (stack: AssembledStack) => {
    const failures = await deployment.deploy([stack]);
    const entry = createStackEntry(stack, deployment);
    entry.outputs = deployment.outputsOf(stack);
    if (failures.length === 0) setStatus(entry, 'CREATE_COMPLETE');
    else setStatus(entry, 'CREATE_FAILED', formatResourceErrors(failures));
    // Report the change now, because the stack's instances boot immediately and need its network and DNS records.
    await onChange();
    return { entry, faults: failures };
  };
  const rollBack = async (entry: StackEntry, reason: string) => {
    setStatus(entry, 'UPDATE_ROLLBACK_IN_PROGRESS', reason);
    const failures = await applyTemplate(entry, entry.assembled);
    if (failures.length === 0) setStatus(entry, 'UPDATE_ROLLBACK_COMPLETE');
    else setStatus(entry, 'UPDATE_ROLLBACK_FAILED', formatResourceErrors(failures));
  };
  const update = async (entry: StackEntry, stack: AssembledStack) => {
    if (isUpdateBlocked(entry)) throw new Error(`${entry.name} is in ${entry.status} and cannot be updated`);
    entry.isCancelled = false;
    setStatus(entry, 'UPDATE_IN_PROGRESS');
    const failures = await applyTemplate(entry, stack);
    if (failures.length === 0 && !entry.isCancelled) {
      entry.assembled = stack;
      setStatus(entry, 'UPDATE_COMPLETE');
      return;
    }
    await rollBack(entry, entry.isCancelled ? 'User Initiated' : formatResourceErrors(failures));
    const reasons = [
      entry.isCancelled ? 'an operator cancelled its update' : '',
      formatResourceErrors(failures),
    ].filter(Boolean);
    throw new Error(`${entry.name} is in ${entry.status}:\n${reasons.join('\n')}`);
  };
  return { create, update, rollBack, remove };
}

/**
 * Returns whether the stack cannot be updated, because an operation is in progress or a rollback or deletion has
 * failed.
 */
export function isUpdateBlocked({ status }: StackEntry): boolean {
  return /_IN_PROGRESS$|(ROLLBACK|DELETE)_FAILED$/.test(status);
}

function setStatus(entry: StackEntry, status: string, reason?: string): void {
  entry.status = status;
  if (reason === undefined) delete entry.reason;
  else entry.reason = reason;
  const event = { at: Date.now(), logicalId: entry.name, physicalId: entry.id, type: STACK_RESOURCE_TYPE, status };
  entry.events.push(reason === undefined ? event : { ...event, reason });
}

function createStackEntry(assembled: AssembledStack, deployment: Deployment): StackEntry {
  const { name, region } = assembled;
  const id = deployment.stackIdOf(assembled);
  const initialState = { createdAt: Date.now(), events: [], status: '', outputs: [], isCancelled: false };
  return { assembled, name, region, id, ...initialState };
}

export function formatResourceErrors(failures: readonly ResourceFailure[]): string {
  return failures.map(({ stack, id, type, message }) => `  ${stack}/${id} (${type}): ${message}`).join('\n');
}
