/** What a step of `cluster init` is, and a helper for steps that consist of a check alone. */

import type { Clock } from '../../../platform/concurrency/waiting.ts';
import type { ClusterHosts } from '../cluster-hosts.ts';
import type { ClusterPlan } from '../cluster-plan.ts';
import type { CassandraLogins } from '../logins.ts';
import type { Sessions } from '../sessions.ts';

export interface InitDeps {
  readonly plan: ClusterPlan;
  readonly hosts: ClusterHosts;
  readonly sessions: Sessions;
  readonly logins: CassandraLogins;
  readonly clock: Clock;
  /** The host and process that run the command, shown to others who wait for its lock. */
  readonly ownerName: string;
}

/** A step can be interrupted and rerun, because it reads its progress from the cluster. */
export interface Step {
  /** The `step` field of `--json` output. Scripts match it, so it must not change. */
  readonly name: string;
  /** The description of the step, shown in text output. */
  readonly title: string;
  /** @throws ClusterRefused if the cluster does not meet the step's preconditions. */
  isDone(): Promise<boolean>;
  /** @param onWaiting receives the reason for waiting. */
  run(onWaiting: (reason: string) => void): Promise<void>;
}

interface CheckStepOptions extends Pick<Step, 'name' | 'title'> {
  /** Throws if the check fails. It must be safe to repeat. */
  readonly check: () => Promise<void>;
}

/**
 * Creates a step that consists of a check alone, such as a precondition of later steps. Every `cluster init` runs the
 * check. If it passes, the step is reported as already done. If it throws, the step fails with that error.
 */
export function checkStep({ name, title, check }: CheckStepOptions): Step {
  return {
    name,
    title,
    isDone: async () => {
      await check();
      return true;
    },
    // This is never called, because `isDone` never returns false.
    run: async () => undefined,
  };
}
