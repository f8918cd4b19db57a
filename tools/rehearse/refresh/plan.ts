/**
 * Pure functions that choose the next action of an Auto Scaling instance refresh in a rehearsal (the local emulation of
 * AWS): launch (`start`), terminate (`end`), wait or finish.
 */

export interface GroupMember {
  readonly id: string;
  readonly zone: string;
  /** Whether the instance was launched from the group's current launch template. */
  readonly isNew: boolean;
  /** Whether the instance is healthy and, if it is new, has finished its warm-up. */
  readonly isReady: boolean;
}

/** The capacity limits of a group during a refresh. */
export interface CapacityLimits {
  readonly desiredCapacity: number;
  /** The refresh never reduces the number of ready instances below this. */
  readonly minReady: number;
  readonly maxInstances: number;
}

export interface Preferences {
  /** A percentage of the desired capacity. */
  readonly minHealthyPercentage: number;
  readonly maxHealthyPercentage: number;
}

/** `start` launches an instance, `end` terminates the instance `id`, and `done` means that the refresh is complete. */
export type RefreshAction =
  { readonly step: 'start' | 'wait' | 'done' } | { readonly step: 'end'; readonly id: string };

export function computeCapacityLimits(
  desiredCapacity: number,
  { minHealthyPercentage, maxHealthyPercentage }: Preferences,
): CapacityLimits {
  const maxByPercentage = Math.floor((desiredCapacity * maxHealthyPercentage) / 100);
  const minReady = Math.ceil((desiredCapacity * minHealthyPercentage) / 100);
  // If the percentages do not allow a whole extra instance, Auto Scaling launches one anyway.
  return { desiredCapacity, minReady, maxInstances: Math.max(maxByPercentage, minReady + 1) };
}

export function nextRefreshAction(
  members: readonly GroupMember[],
  { desiredCapacity, minReady, maxInstances }: CapacityLimits,
): RefreshAction {
  const outdated = members.filter(({ isNew }) => !isNew);
  if (outdated.length === 0 && members.length >= desiredCapacity) {
    return { step: members.every(({ isReady }) => isReady) ? 'done' : 'wait' };
  }
  const candidate = nextToTerminate(outdated, members);
  const readyCount = members.filter(({ isReady }) => isReady).length;
  // Terminating a ready candidate must leave `minReady` ready instances. Any other candidate has a looser limit:
  // `minReady` instances must remain, ready or not. A limit still applies because it might be slow rather than broken.
  if (candidate !== undefined && (candidate.isReady ? readyCount : members.length) > minReady)
    return { step: 'end', id: candidate.id };
  return { step: members.length < maxInstances ? 'start' : 'wait' };
}

/** Prefers a candidate that is not ready, and then one in the zone with the most instances. */
export function nextToTerminate(
  candidates: readonly GroupMember[],
  members: readonly GroupMember[],
): GroupMember | undefined {
  const countInZone = (zone: string) => members.filter((member) => member.zone === zone).length;
  return candidates.toSorted(
    (a, b) => Number(a.isReady) - Number(b.isReady) || countInZone(b.zone) - countInZone(a.zone),
  )[0];
}
