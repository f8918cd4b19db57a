/**
 * The finding that `picl-idp guard` reports for a change that must not be deployed as it is. Its fields appear in
 * `--json` output.
 */

/** A change that AWS would reject in any account, or that would break the running system. */
export interface Refusal {
  /** A resource key, such as `prod-us-east-1-data/RingRing1NodeVolume`, or a stack name. */
  readonly resource: string;
  /**
   * The change, for example `shrinks from 200 to 100 GiB`. Omits the resource name, so that equal findings can be
   * merged.
   */
  readonly what: string;
  /** The reason that the change is rejected. */
  readonly why: string;
  /** The workaround, as steps. Empty if `commands` is sufficient. */
  readonly way: readonly string[];
  /** Commands that make the change deployable when run first. If absent, the change itself must be revised. */
  readonly commands?: readonly string[];
  /** Set if AWS would apply the change but it would break the system. */
  readonly isBreaking?: true;
  /** Set if only the deploy order is a problem. `commands` then deploys one part of the change before the rest. */
  readonly isMatterOfOrder?: true;
  /** Set if a rollback may make the change, because it only returns users to what the earlier release gave them. */
  readonly isAllowedInRollback?: true;
  /** Set if `regions/accepted-changes.txt` accepts the change. */
  readonly isAccepted?: true;
}

/** Whether the change must be revised before it can be deployed. */
export function isBlocking({ commands, isAccepted }: Pick<Refusal, 'commands' | 'isAccepted'>): boolean {
  return commands === undefined && isAccepted !== true;
}
