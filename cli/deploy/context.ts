/** The options, dependencies and results that the modules of `picl-idp deploy` share. */

import type { PlannedNode } from '../../app/cassandra/admin/cluster-plan.ts';
import type { Clock } from '../../app/platform/concurrency/waiting.ts';
import type { Checks } from '../../app/probe/checks/checklist.ts';
import type { Environment } from '../../regions/schema.ts';
import type { CheckContext } from '../doctor/finding.ts';
import type { ExistingUserService } from '../smoke-test/existing-user.ts';
import type { SmokeResult } from '../smoke-test/smoke-test.ts';
import type { Reporter, Result } from './report.ts';
import type { RemoteStore, SchemaState } from './schema.ts';

export interface DeployOptions {
  readonly json: boolean;
  readonly plan?: boolean;
  readonly yes?: boolean;
  readonly rollback?: boolean;
  readonly cancel?: boolean;
  readonly unlock?: boolean;
  readonly retry?: boolean;
  readonly allowOlder?: boolean;
  readonly allowIrreversible?: boolean;
  readonly deferRestarts?: boolean;
  readonly accept?: readonly string[];
  /** Names of account checks and API rules. */
  readonly skipCheck?: readonly string[];
  /** In seconds. */
  readonly watch: number;
  /** In minutes. */
  readonly updateTimeout: number;
  readonly smokeTestRegions?: readonly string[];
  readonly atOnce?: number;
  readonly assembly?: string;
}

/** Everything that needs running instances or public DNS, and the clock that waits for them. */
export interface Services extends Pick<CheckContext, 'resolveNs' | 'resolveCaa'> {
  readonly clock: Clock;
  /** @throws Error if this host cannot open tunnels. */
  requireTunnels(): void;
  /** Runs a `picl-idp` command that opens a tunnel. */
  runCli(cliArguments: readonly string[], log: (line: string) => void): Promise<void>;
  /** @param region selects a storage node. @throws Error if the store is unreachable or not initialized. */
  readSchema(environment: Environment, store: RemoteStore, region?: string): Promise<SchemaState>;
  /** @returns undefined for a release that cannot print its version. @throws Error if the node does not respond. */
  readNodeVersion(
    environment: Environment,
    node: Pick<PlannedNode, 'name' | 'dataCentre'>,
  ): Promise<string | undefined>;
  /** Asks the dbwriters for the URLs of the storage nodes. */
  listRegisteredNodes(environment: Environment): Promise<readonly string[]>;
  runSmokeTest(environment: Environment, region: string): Promise<SmokeResult>;
  readonly existingUser: ExistingUserService;
}

export interface Context {
  readonly environment: Environment;
  readonly options: DeployOptions;
  readonly services: Services;
  readonly reporter: Reporter;
  /** A temporary directory for cloud assemblies. */
  readonly workFolder: string;
  /** @throws Error if another deploy has taken over the lock, or if a signal has interrupted this one. */
  assertLockHeld(): Promise<void>;
  /**
   * Set during a rollout that has a test account from before the release.
   * @returns that account's checks, in which failures that the deploy did not cause count as skipped.
   */
  readonly verifyExistingUser?: ((region: string, smokeChecks: Checks) => Promise<Checks>) | undefined;
}

export type Outcome = Pick<Result, 'outcome' | 'summary' | 'cause' | 'notes' | 'unchecked'>;

/** Formats the message of an error or a refusal: a heading, followed by indented lines. */
export function listMessage(heading: string, lines: readonly string[]): string {
  return [heading, ...lines].join('\n  ');
}

/** The command stops before it changes a stack. The message says how to go on. */
export class DeployRefused extends Error {
  override readonly name = 'DeployRefused';
}

/** The release does not start, or serves errors that the previous one did not. */
export class BadRelease extends Error {
  override readonly name = 'BadRelease';
}
