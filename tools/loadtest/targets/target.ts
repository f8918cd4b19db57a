/** The interface between a load test run and the system under test. */

import type { Plan, Rates } from '../../../app/loadtest/plan.ts';
import type { Environment } from '../../../regions/schema.ts';
import type { FaultName } from '../faults.ts';
import type { LoadTestResult } from '../result.ts';
import type { Evidence } from '../verdict/evidence.ts';

/**
 * Measures CPU use over the next `seconds`. Returns one entry per process or instance, so a role (service) may repeat.
 */
export type MeasureCpu = (seconds: number, signal: AbortSignal) => Promise<readonly BusyCores[]>;

export interface BusyCores {
  readonly role: string;
  readonly cores: number;
  /** The used share of an instance's CPUs, or of a single-threaded process's time. Absent if it has no own limit. */
  readonly utilization?: number;
}

export interface RunContext {
  /** Aborted when the run fails or is interrupted. */
  readonly signal: AbortSignal;
  log(line: string): void;
  /** Shows a progress line, which the next progress line overwrites. */
  progress(line: string): void;
  /** Registers a cleanup. Cleanups run in reverse order, on success or failure. */
  defer(cleanup: () => Promise<unknown>): void;
}

export interface RunRequirements {
  /** The number of accounts to seed. */
  readonly accounts: number;
  /** The requested number of generator processes. A target may provide fewer. */
  readonly processes: number;
  readonly seconds: number;
  /** Whether the load needs signed-in devices, which take longer to prepare and use an environment's Sync storage. */
  readonly needsStorage?: boolean;
}

/** A system under test. Creating the object starts nothing. */
export interface Target {
  readonly name: string;
  readonly topology: Evidence['topology'];
  /** Whether the target runs on this host, and shares its CPUs with the generators. */
  readonly isLocal: boolean;
  /** The lowest rates of the default mix in the sustained step, whatever the scale. */
  readonly minRates?: Rates;
  /** The cores that all services of a box share. */
  readonly hostCores?: number;
  /** The environment, if the target is one. */
  readonly environment?: Environment;
  /** Names the route from the public HTTP service to the signing service, for example "ALB". */
  readonly hopVia: string;
  /** The maximum number of accounts to seed, unless `--accounts` is given. */
  readonly accountsMax: number;
  defaultScale(): Promise<number>;
  /** Returns the reason why the target does not support this fault, or undefined if the fault is supported. */
  whyCannotInject(fault: FaultName): string | undefined;
  open(requirements: RunRequirements, context: RunContext): Promise<RunningTarget>;
}

/** Runs a bundled load test program, and calls `onLine` for each line of its output. Rejects if the program fails. */
export type Program = (args: readonly string[], onLine: (line: string) => void) => Promise<void>;

/** A target that is set up and ready to receive load. */
export interface RunningTarget {
  readonly plan: Pick<
    Plan,
    'accountsUrl' | 'tokensUrl' | 'mailUrl' | 'storageHosts' | 'seeded' | 'issuerKey' | 'devicesMax'
  >;
  /** The time that generators take to start and prepare. */
  readonly startupSeconds: number;
  /** One entry for each load generator process. */
  readonly generators: readonly { readonly name: string; readonly run: Program }[];
  /** One replication lag probe for each region. The caller passes the duration as `--seconds`. */
  readonly probes: readonly Program[];
  readonly instances: LoadTestResult['instances'];
  readonly measureCpu: MeasureCpu;
  inject?(fault: FaultName, signal: AbortSignal, onProgress: (percentComplete: number) => void): Promise<void>;
}

/** Runs `loadtest-store seed`, and shows its progress. */
export async function seed(storeProgram: Program, args: readonly string[], accounts: number, context: RunContext) {
  context.log(`seeding ${accounts.toLocaleString('en-US')} accounts`);
  await storeProgram(['seed', '--count', String(accounts), ...args], (line) => {
    const { done } = JSON.parse(line) as { done?: number };
    if (done !== undefined) context.progress(`seeded ${done.toLocaleString('en-US')}`);
  });
}
