/** What happens to one stack of a rehearsal, step by step, as CloudFormation tells of it. */

import type { AssembledStack } from '../../operator/assembly.ts';
import type { Deployment, Fault } from '../trial/deploy.ts';
import type { DeployedStack, StackEvent } from './aws/deployment.ts';

const STACK = 'AWS::CloudFormation::Stack';
export const GONE = 'DELETE_COMPLETE';

export interface Entry {
  /** What stands, or what an update or a way back is about to make of it. */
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

/** Each of them waits for its end. */
export interface StackSteps {
  /** @returns the new stack, and what the model of AWS refuses */
  create(stack: AssembledStack): Promise<{ readonly entry: Entry; readonly faults: readonly Fault[] }>;
  /** @throws Error when the stack went back to what it was, or could not */
  update(entry: Entry, stack: AssembledStack): Promise<void>;
  goBack(entry: Entry, reason: string): Promise<void>;
  remove(entry: Entry): Promise<void>;
}

/** @param onChange is called after each change, and waited for. */
export function createStackSteps(deployment: Deployment, onChange: () => Promise<void>): StackSteps {
  const remove = async (entry: Entry) => {
    const before = entry.status;
    const [used] = deployment.importsFrom(entry.assembled);
    if (used !== undefined) {
      // CloudFormation takes the request, finds this out a little later, and leaves the stack as it was.
      tell(entry, before, `Export ${used.name} cannot be deleted as it is in use by ${used.by.join(', ')}`);
      return;
    }
    tell(entry, 'DELETE_IN_PROGRESS');
    try {
      await deployment.remove(entry.assembled);
      await onChange();
      tell(entry, GONE);
    } catch (error) {
      tell(entry, 'DELETE_FAILED', String(error));
    }
  };
  /** @returns what the model of AWS refuses */
  const bring = async (entry: Entry, stack: AssembledStack) => {
    try {
      const faults = await deployment.deploy([stack]);
      entry.outputs = deployment.outputsOf(stack);
      await onChange();
      return faults;
    } catch (error) {
      // The stack would stay in progress for good.
      return [{ stack: stack.name, id: stack.name, type: STACK, message: String(error), waits: false }];
    }
  };
  const create = async (stack: AssembledStack) => {
    const faults = await deployment.deploy([stack]);
    const entry = entryOf(stack, deployment);
    entry.outputs = deployment.outputsOf(stack);
    if (faults.length === 0) tell(entry, 'CREATE_COMPLETE');
    else tell(entry, 'CREATE_FAILED', faultsText(faults));
    // Its machines boot at once.
    await onChange();
    return { entry, faults };
  };
  const goBack = async (entry: Entry, reason: string) => {
    tell(entry, 'UPDATE_ROLLBACK_IN_PROGRESS', reason);
    const faults = await bring(entry, entry.assembled);
    if (faults.length === 0) tell(entry, 'UPDATE_ROLLBACK_COMPLETE');
    else tell(entry, 'UPDATE_ROLLBACK_FAILED', faultsText(faults));
  };
  const update = async (entry: Entry, stack: AssembledStack) => {
    if (isStuck(entry)) throw new Error(`${entry.name} is in ${entry.status} and cannot be updated`);
    entry.isCancelled = false;
    tell(entry, 'UPDATE_IN_PROGRESS');
    const faults = await bring(entry, stack);
    if (faults.length === 0 && !entry.isCancelled) {
      entry.assembled = stack;
      tell(entry, 'UPDATE_COMPLETE');
      return;
    }
    await goBack(entry, entry.isCancelled ? 'User Initiated' : faultsText(faults));
    const why = [entry.isCancelled ? 'an operator cancelled its update' : '', faultsText(faults)].filter(Boolean);
    throw new Error(`${entry.name} is in ${entry.status}:\n${why.join('\n')}`);
  };
  return { create, update, goBack, remove };
}

/** Whether a stack takes no update: what stands of it is not what any template says. */
export function isStuck({ status }: Entry): boolean {
  return /_IN_PROGRESS$|(ROLLBACK|DELETE)_FAILED$/.test(status);
}

function tell(entry: Entry, status: string, reason?: string): void {
  entry.status = status;
  if (reason === undefined) delete entry.reason;
  else entry.reason = reason;
  const about = { at: Date.now(), logicalId: entry.name, physicalId: entry.id, type: STACK, status };
  entry.events.push(reason === undefined ? about : { ...about, reason });
}

function entryOf(assembled: AssembledStack, deployment: Deployment): Entry {
  const { name, region } = assembled;
  const id = deployment.stackIdOf(assembled);
  const stands = { createdAt: Date.now(), events: [], status: '', outputs: [], isCancelled: false };
  return { assembled, name, region, id, ...stands };
}

export function faultsText(faults: readonly Fault[]): string {
  return faults.map(({ stack, id, type, message }) => `  ${stack}/${id} (${type}): ${message}`).join('\n');
}
