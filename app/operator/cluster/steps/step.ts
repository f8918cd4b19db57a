/** Types shared by the steps of `cluster init`. */

import type { Clock } from '../gate.ts';
import type { RingLogins } from '../logins.ts';
import type { ClusterHosts } from '../ring-hosts.ts';
import type { ClusterPlan } from '../ring-plan.ts';
import type { Sessions } from '../sessions.ts';

export interface InitDeps {
  readonly plan: ClusterPlan;
  readonly hosts: ClusterHosts;
  readonly sessions: Sessions;
  readonly logins: RingLogins;
  readonly clock: Clock;
  /** The host and process that run the command, shown to others who wait for its lock. */
  readonly runner: string;
}

/** A step can be interrupted and rerun, because it reads its progress from the cluster. */
export interface Step {
  readonly name: string;
  /** @throws ClusterRefused if the cluster does not meet the step's preconditions. */
  isDone(): Promise<boolean>;
  /** @param onWaiting receives the reason for waiting. */
  run(onWaiting: (reason: string) => void): Promise<void>;
}
