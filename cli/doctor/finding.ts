/** Types and helpers shared by the `picl-idp doctor` checks. */

import type { CaaRecord } from 'node:dns';
import type { Endpoint } from '../../app/cli/options.ts';
import { awsErrorText } from '../../app/platform/aws/aws.ts';
import type { Environment } from '../../regions/schema.ts';
import type { AssembledStack } from '../topology/assembly.ts';

/**
 * The result of a check: passed (`ok`), failed (`fault`) or inconclusive (`cannot-tell`). A `warning` reports an
 * optional safeguard that is off, and does not change the exit code.
 */
export type Verdict = 'ok' | 'warning' | 'fault' | 'cannot-tell';

export interface Finding {
  /**
   * Identifies the check, for example `bootstrap us-east-1`. Keep it stable: scripts select `--json` findings by it.
   */
  readonly subject: string;
  readonly verdict: Verdict;
  readonly detail: string;
  /** How to fix a failed check. */
  readonly remedy?: string;
}

export type Result = Omit<Finding, 'subject'>;

export const ok = (detail: string): Result => ({ verdict: 'ok', detail });
export const warning = (detail: string, remedy: string): Result => ({ verdict: 'warning', detail, remedy });
export const fault = (detail: string, remedy: string): Result => ({ verdict: 'fault', detail, remedy });

export type ResolveCaa = (name: string) => Promise<readonly CaaRecord[]>;

export interface CheckContext {
  readonly environment: Environment;
  /** The environment's stacks, as synthesized. */
  readonly stacks: readonly AssembledStack[];
  /** The `release-*` stacks, which build AMIs, in the environment's account. @default - none */
  readonly releaseStacks?: readonly AssembledStack[];
  /** Whether to apply the fixes that are safe. */
  readonly fix: boolean;
  /** Queries public DNS, not the account's Route 53. */
  readonly resolveNs: (name: string) => Promise<readonly string[]>;
  /** @default - the system's resolver */
  readonly resolveCaa?: ResolveCaa | undefined;
  /** The CQL contact point. @default - a tunnel to the Cassandra load balancer */
  readonly contact?: Endpoint | undefined;
}

/** One check of `picl-idp doctor`. An error that it throws becomes a finding with the verdict `cannot-tell`. */
export interface Check {
  readonly name: string;
  run(context: CheckContext): Promise<readonly Finding[]>;
}

/** The regions of an environment, in the order of its stacks. */
export function regionsOf(stacks: readonly AssembledStack[]): readonly string[] {
  return [...new Set(stacks.map(({ region }) => region))];
}

/** Checks each item concurrently. An error becomes a `cannot-tell` finding for that item only. */
export async function checkEach<Item>(
  items: readonly Item[],
  { subject, find }: { subject: (item: Item) => string; find: (item: Item) => Promise<Finding | readonly Finding[]> },
): Promise<readonly Finding[]> {
  const findings = await Promise.all(
    items.map((item) => find(item).catch((error: unknown) => inconclusive(subject(item), error))),
  );
  return findings.flat();
}

export function inconclusive(subject: string, error: unknown): Finding {
  return { subject, verdict: 'cannot-tell', detail: awsErrorText(error) };
}
