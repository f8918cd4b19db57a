/**
 * Types for the state of CloudFormation stacks in a rehearsal (the local emulation of AWS). The stacks' resources are
 * tracked separately, in `ResourceRegistry`.
 */

import type { AssembledStack } from '../../../cli/topology/assembly.ts';
import type { ResourceEvent } from '../../trial/removal.ts';

export interface StackEvent extends ResourceEvent {
  /** ms since the epoch */
  readonly at: number;
}

/** A stack as it was submitted. The defaults of the template's parameters hold their submitted values. */
export interface SubmittedStack extends AssembledStack {
  /** The original JSON or YAML. @default - the template as JSON */
  readonly body?: string;
  readonly importsExisting?: boolean;
}

export interface StackOutput {
  readonly name: string;
  readonly value: string;
  readonly exportName?: string;
}

export interface DeployedStack {
  readonly name: string;
  readonly region: string;
  /** The stack ARN, which changes when the stack is recreated. */
  readonly id: string;
  /** For example CREATE_COMPLETE. A deleted stack has DELETE_COMPLETE. */
  readonly status: string;
  readonly reason?: string | undefined;
  /** ms since the epoch */
  readonly createdAt: number;
  readonly updatedAt?: number;
  readonly assembled?: SubmittedStack;
  readonly isProtected?: boolean;
  /** Resolves when the latest operation has finished. */
  readonly operation?: Promise<unknown>;
  readonly outputs: readonly StackOutput[];
  /** Oldest first. */
  readonly events: readonly StackEvent[];
}

export interface Deployment {
  /** Includes deleted stacks, which can still be looked up by ID. */
  readonly stacks: readonly DeployedStack[];
  /**
   * Starts deleting a stack and returns without waiting. If another stack imports one of its exports, the request is
   * accepted as in CloudFormation, but the stack remains and `reason` explains why.
   * @throws Error if the request is rejected, for example because of termination protection.
   */
  delete(stack: DeployedStack): Promise<void>;
  /**
   * Rolls back an update once its current steps finish. A running instance refresh must be cancelled separately.
   * @throws Error if no update is in progress.
   */
  cancelUpdate(stack: DeployedStack): Promise<void>;
  /**
   * Retries a failed rollback and returns without waiting.
   * @throws Error if the stack has no failed rollback.
   */
  continueRollback(stack: DeployedStack): Promise<void>;
}
