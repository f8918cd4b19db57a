/**
 * Pure functions that choose the next action of an Auto Scaling instance refresh in a rehearsal (the local emulation of
 * AWS): launch (`start`), terminate (`end`), wait or finish.
 */

export interface Member {
  readonly id: string;
  readonly zone: string;
  /** Whether the instance was launched from the group's current launch template. */
  readonly isNew: boolean;
  /** Whether the instance is healthy and, if it is new, has finished its warm-up. */
  readonly isReady: boolean;
}

/** The capacity limits of a group during a refresh. */
export interface Bounds {
  readonly machines: number;
  /** The refresh never reduces the number of ready instances below this. */
  readonly readyMin: number;
  readonly machinesMax: number;
}

export interface Preferences {
  /** A percentage of the desired capacity. */
  readonly minHealthyPercentage: number;
  readonly maxHealthyPercentage: number;
}

export type RefreshAction =
  | { readonly step: 'start' | 'wait' | 'done' }
  | { readonly step: 'end' /** The instance ID. */; readonly id: string };

export function boundsOf(machines: number, { minHealthyPercentage, maxHealthyPercentage }: Preferences): Bounds {
  const most = Math.floor((machines * maxHealthyPercentage) / 100);
  const readyMin = Math.ceil((machines * minHealthyPercentage) / 100);
  // If the percentages do not allow a whole extra instance, Auto Scaling launches one anyway.
  return { machines, readyMin, machinesMax: Math.max(most, readyMin + 1) };
}

export function nextRefreshAction(
  members: readonly Member[],
  { machines, readyMin, machinesMax }: Bounds,
): RefreshAction {
  const old = members.filter(({ isNew }) => !isNew);
  if (old.length === 0 && members.length >= machines) {
    return { step: members.every(({ isReady }) => isReady) ? 'done' : 'wait' };
  }
  const next = nextToTerminate(old, members);
  const ready = members.filter(({ isReady }) => isReady).length;
  // An instance that is not ready may only be slow, so it is terminated only after its replacement has launched.
  if (next !== undefined && (next.isReady ? ready : members.length) > readyMin) return { step: 'end', id: next.id };
  return { step: members.length < machinesMax ? 'start' : 'wait' };
}

/** Prefers a candidate that is not ready, and then one in the zone with the most instances. */
export function nextToTerminate(candidates: readonly Member[], members: readonly Member[]): Member | undefined {
  const countInZone = (zone: string) => members.filter((one) => one.zone === zone).length;
  return candidates.toSorted(
    (one, other) => Number(one.isReady) - Number(other.isReady) || countInZone(other.zone) - countInZone(one.zone),
  )[0];
}
