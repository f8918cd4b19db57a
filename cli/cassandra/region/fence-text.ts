/**
 * The explanations that `region fence` and `region unfence` print. Fencing declares a region lost, so that the other
 * regions serve without it.
 */

import { type Replication, serialMajority } from '../../../app/cassandra/admin/cluster-plan.ts';
import { HINT_WINDOW_HOURS } from '../cluster/alive.ts';

export interface FenceImpact {
  readonly ring: string;
  readonly region: string;
  /** The regions that keep serving. */
  readonly remainingRegions: readonly string[];
  /** The actual replication of `picl_claims`, the keyspace whose writes need a global quorum. */
  readonly claimsReplication: Replication;
}

export function describeFence({ ring, region, remainingRegions, claimsReplication }: FenceImpact): readonly string[] {
  const remaining = remainingRegions.join(' and ');
  const { left, needed } = serialMajority(claimsReplication, region);
  const availability =
    left >= needed
      ? `they stay available while ${region} is down (replicas left: ${left}, needed: ${needed})`
      : `they return 503 until ${region} is back, with or without a fence (replicas left: ${left}, needed: ${needed})`;
  return [
    `Effects of fencing ${region} of ${ring}:`,
    `- Within 5 s, services in ${remaining} stop checking ${region} before they reject a request. No deployment is needed.`,
    `- Writes that ${region} had not replicated are missing in ${remaining} until it returns. Requests that need them are rejected instead of getting 503.`,
    `- Services that still run in ${region} return 503 to every request once they read the fence.`,
    `- Sign-up, verification, passwords and deletion need a global quorum: ${availability}.`,
    `- The fence does not move traffic. Health checks and DNS do that.`,
  ];
}

export function describeUnfence({ ring, region, remainingRegions }: FenceImpact): readonly string[] {
  const remaining = remainingRegions.join(' and ');
  return [
    `Effects of unfencing ${region} of ${ring}:`,
    `- Within 5 s, services in ${remaining} check ${region} again before they reject a request. If it does not respond, they return 503.`,
    `- All accounts are first brought up to date in ${region}, with their passwords, second factors and locks.`,
    `- Services in ${region} then serve from their local data again. Single sessions revoked elsewhere stay valid there until hints or a repair arrive.`,
  ];
}

/** @param command the arguments that select the cluster, such as `--environment prod`. */
export function describeRecovery({ region }: FenceImpact, command: string): readonly string[] {
  return [
    `To recover once ${region} is available again:`,
    `1. start all Cassandra nodes in ${region} (check with npx picl-idp doctor);`,
    `2. repair each of them if they were down for more than ${HINT_WINDOW_HOURS} h (npx picl-idp ring repair);`,
    `3. npx picl-idp region unfence ${region} ${command};`,
    `4. restore traffic ("Fail back" in docs/runbook.md).`,
  ];
}

export function afterUnfence({ region }: FenceImpact): readonly string[] {
  return [`Next: restore traffic to ${region} ("Fail back" in docs/runbook.md).`];
}
