/**
 * Creates, updates, rolls back and deletes one stack in a rehearsal (the local emulation of AWS), and records the
 * statuses and events that CloudFormation would report.
 */

import { randomUUID } from 'node:crypto';
import type { Deployment, ResourceFailure } from '../trial/deploy.ts';
import type { ResourceEvent } from '../trial/removal.ts';
import type { DeployedStack, StackEvent, SubmittedStack } from './aws/deployment.ts';

const STACK_RESOURCE_TYPE = 'AWS::CloudFormation::Stack';
export const DELETE_COMPLETE = 'DELETE_COMPLETE';
export const REVIEW_IN_PROGRESS = 'REVIEW_IN_PROGRESS';
const USER_INITIATED = 'User Initiated';

export interface StackEntry extends DeployedStack {
  /** As on AWS, this is the new template during an update, and the old one once a rollback has started. */
  assembled: SubmittedStack;
  readonly events: StackEvent[];
  status: string;
  reason?: string | undefined;
  updatedAt?: number;
  isProtected: boolean;
  operation?: Promise<unknown>;
  outputs: DeployedStack['outputs'];
  /** Aborted by CancelUpdateStack. */
  cancellation: AbortController;
}

export type StackHook = (entry: StackEntry) => Promise<void>;

/** Each method resolves when the operation and any rollback have finished, and never rejects. */
export interface StackSteps {
  create(entry: StackEntry, stack: SubmittedStack): Promise<readonly ResourceFailure[]>;
  update(entry: StackEntry, stack: SubmittedStack): Promise<readonly ResourceFailure[]>;
  rollBack(entry: StackEntry, reason: string): Promise<void>;
  remove(entry: StackEntry): Promise<void>;
}

/** `createStacks` describes the hooks. */
export function createStackSteps(deployment: Deployment, onChange: StackHook, stabilize?: StackHook): StackSteps {
  const optionsOf = (entry: StackEntry) => ({
    isRollback: entry.status.includes('ROLLBACK'),
    importsExisting: entry.assembled.importsExisting,
    onEvent: (event: ResourceEvent) => addEvent(entry, event),
    stabilize: async () => stabilize?.(entry),
  });
  const removeResources = async (entry: StackEntry, phase: 'DELETE' | 'ROLLBACK', reason: string) => {
    setStatus(entry, `${phase}_IN_PROGRESS`, reason);
    try {
      await deployment.remove(entry.assembled, optionsOf(entry));
      await onChange(entry);
      setStatus(entry, `${phase}_COMPLETE`);
    } catch (error) {
      setStatus(entry, `${phase}_FAILED`, String(error));
    }
  };
  const remove = async (entry: StackEntry) => {
    const [used] = deployment.exportsInUse(entry.assembled);
    if (used === undefined) return removeResources(entry, 'DELETE', USER_INITIATED);
    // CloudFormation accepts such a delete request, but leaves the stack unchanged.
    setStatus(entry, entry.status, `Export ${used.name} cannot be deleted as it is in use by ${used.by.join(', ')}`);
  };
  const applyTemplate = async (entry: StackEntry, failedStatus: string) => {
    try {
      const failures = await deployment.apply(entry.assembled, entry.id, optionsOf(entry));
      for (const { id, type, message } of failures.filter(({ waits }) => !waits))
        addEvent(entry, { logicalId: id, physicalId: '', type, status: failedStatus, reason: message });
      await onChange(entry);
      if (failures.length === 0) entry.outputs = deployment.outputsOf(entry.assembled);
      return failures;
    } catch (error) {
      // Rethrowing would leave the stack in progress forever.
      return [{ stack: entry.name, id: entry.name, type: STACK_RESOURCE_TYPE, message: String(error), waits: false }];
    }
  };
  const start = (entry: StackEntry, stack: SubmittedStack, phase: 'CREATE' | 'UPDATE') => {
    entry.assembled = stack;
    entry.updatedAt = Date.now();
    entry.cancellation = new AbortController();
    setStatus(entry, `${phase}_IN_PROGRESS`, USER_INITIATED);
    return applyTemplate(entry, `${phase}_FAILED`);
  };
  const create = async (entry: StackEntry, stack: SubmittedStack) => {
    const failures = await start(entry, stack, 'CREATE');
    if (failures.length === 0) setStatus(entry, 'CREATE_COMPLETE');
    else await removeResources(entry, 'ROLLBACK', formatResourceErrors(failures));
    return failures;
  };
  const rollBack = async (entry: StackEntry, reason: string) => {
    setStatus(entry, 'UPDATE_ROLLBACK_IN_PROGRESS', reason);
    const failures = await applyTemplate(entry, 'UPDATE_FAILED');
    if (failures.length === 0) setStatus(entry, 'UPDATE_ROLLBACK_COMPLETE');
    else setStatus(entry, 'UPDATE_ROLLBACK_FAILED', formatResourceErrors(failures));
  };
  const update = async (entry: StackEntry, stack: SubmittedStack) => {
    const previous = entry.assembled;
    const failures = await start(entry, stack, 'UPDATE');
    const { aborted } = entry.cancellation.signal;
    if (failures.length > 0 || aborted) {
      entry.assembled = previous;
      await rollBack(entry, aborted ? USER_INITIATED : formatResourceErrors(failures));
    } else setStatus(entry, 'UPDATE_COMPLETE');
    return failures;
  };
  return { create, update, rollBack, remove };
}

/** Whether an operation is in progress, or the creation, a rollback or the deletion has failed. */
export function isUpdateBlocked({ status }: StackEntry): boolean {
  return status !== REVIEW_IN_PROGRESS && !/^(CREATE|UPDATE)_.*COMPLETE$/.test(status);
}

function setStatus(entry: StackEntry, status: string, reason?: string): void {
  entry.status = status;
  entry.reason = reason;
  addEvent(entry, { logicalId: entry.name, physicalId: entry.id, type: STACK_RESOURCE_TYPE, status, reason });
}

function addEvent({ events }: StackEntry, event: ResourceEvent): void {
  events.push({ ...event, at: Date.now() });
}

/** Returns a stack without resources, as its first change set creates it. */
export function createStackEntry(name: string, stack: SubmittedStack): StackEntry {
  const { account, region } = stack;
  const id = `arn:aws:cloudformation:${region}:${account}:stack/${name}/${randomUUID()}`;
  const assembled = { ...stack, tags: {}, template: { Resources: {} }, body: '' };
  const initialState = { createdAt: Date.now(), events: [], status: '', outputs: [], isProtected: false };
  const entry = { assembled, name, region, id, ...initialState, cancellation: new AbortController() };
  setStatus(entry, REVIEW_IN_PROGRESS, USER_INITIATED);
  return entry;
}

export function formatResourceErrors(failures: readonly ResourceFailure[]): string {
  return failures.map(({ stack, id, type, message }) => `  ${stack}/${id} (${type}): ${message}`).join('\n');
}
