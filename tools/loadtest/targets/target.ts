/** The interface between a load test run and the system under test. */

import type { Plan } from '../../../app/loadtest/plan.ts';
import type { FaultName } from '../faults.ts';
import type { LoadTestResult } from '../result.ts';
import type { Evidence } from '../verdict/evidence.ts';

/** Measures for the next `seconds`. A role may appear several times. */
export type MeasureCpu = (seconds: number, signal: AbortSignal) => Promise<readonly BusyCores[]>;

export interface BusyCores {
  readonly role: string;
  readonly cores: number;
}

export interface RunContext {
  /** Aborted when the run fails or is interrupted. */
  readonly signal: AbortSignal;
  say(line: string): void;
  /** Shows a line that later ones replace. */
  progress(line: string): void;
  /** Registers a cleanup. Cleanups run in reverse order, on success or failure. */
  defer(cleanup: () => Promise<unknown>): void;
}

export interface Needs {
  /** The number of accounts to seed. */
  readonly accounts: number;
  /** The requested number of generator processes. A target may provide fewer. */
  readonly processes: number;
  readonly seconds: number;
}

/** A system under test. Creating the object starts nothing. */
export interface Target {
  readonly name: string;
  readonly topology: Evidence['topology'];
  /** Describes the hop between a webhead and a keysigner, for example "ALB". */
  readonly hopVia: string;
  /** The default number of seeded accounts is limited to this. */
  readonly accountsMax: number;
  defaultScale(): Promise<number>;
  /** @returns why it cannot inject this fault; undefined if it can */
  whyCannotInject(fault: FaultName): string | undefined;
  open(needs: Needs, context: RunContext): Promise<OpenTarget>;
}

/** Runs a program of the release, and passes on each line that it prints. Rejects if the program fails. */
export type Program = (args: readonly string[], onLine: (line: string) => void) => Promise<void>;

export interface OpenTarget {
  readonly plan: Pick<Plan, 'accountsUrl' | 'tokensUrl' | 'mailUrl' | 'storageHosts' | 'seeded' | 'issuerKey'>;
  /** The time that generators take to start and prepare. */
  readonly leadSeconds: number;
  /** One for each process. */
  readonly generators: readonly { readonly name: string; readonly run: Program }[];
  /** One replication lag probe for each region. They take `--seconds`. */
  readonly probes: readonly Program[];
  readonly instances: LoadTestResult['instances'];
  readonly measureCpu: MeasureCpu;
  inject?(fault: FaultName, signal: AbortSignal): Promise<void>;
}

/** Runs `loadtest-store seed`, and shows its progress. */
export async function seed(store: Program, args: readonly string[], accounts: number, context: RunContext) {
  context.say(`seeding ${accounts.toLocaleString('en-US')} accounts`);
  await store(['seed', '--count', String(accounts), ...args], (line) => {
    const { done } = JSON.parse(line) as { done?: number };
    if (done !== undefined) context.progress(`seeded ${done.toLocaleString('en-US')}`);
  });
}
