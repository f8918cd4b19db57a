/** Decides how an instance refresh goes on: which machine of a group comes or goes next. It forgets everything: the next look decides anew. */

export interface Member {
  readonly id: string;
  readonly zone: string;
  /** Whether it was started from what the group has now. */
  readonly isNew: boolean;
  /** Its balancers call it healthy, and one that is new has warmed up. */
  readonly isReady: boolean;
}

/** How many machines a group has while some are replaced. */
export interface Bounds {
  readonly machines: number;
  /** Those that are ready are never fewer because of the refresh. */
  readonly readyMin: number;
  readonly machinesMax: number;
}

export interface Preferences {
  /** Percent of the machines that a group wants. */
  readonly minHealthyPercentage: number;
  readonly maxHealthyPercentage: number;
}

export type Move =
  | { readonly step: 'start' | 'wait' | 'done' }
  | { readonly step: 'end' /** Of the machine. */; readonly id: string };

export function boundsOf(machines: number, { minHealthyPercentage, maxHealthyPercentage }: Preferences): Bounds {
  const most = Math.floor((machines * maxHealthyPercentage) / 100);
  const readyMin = Math.ceil((machines * minHealthyPercentage) / 100);
  // Where the percentages leave no room for a whole machine, Auto Scaling starts one more all the same.
  return { machines, readyMin, machinesMax: Math.max(most, readyMin + 1) };
}

export function nextMove(members: readonly Member[], { machines, readyMin, machinesMax }: Bounds): Move {
  const old = members.filter(({ isNew }) => !isNew);
  if (old.length === 0 && members.length >= machines) {
    return { step: members.every(({ isReady }) => isReady) ? 'done' : 'wait' };
  }
  const next = nextToEnd(old, members);
  const ready = members.filter(({ isReady }) => isReady).length;
  // One that does no work goes as soon as another one was started for it: it may only be slow.
  if (next !== undefined && (next.isReady ? ready : members.length) > readyMin) return { step: 'end', id: next.id };
  return { step: members.length < machinesMax ? 'start' : 'wait' };
}

/** Of those that may go, one that does no work, or else one of the zone with the most machines. */
export function nextToEnd(candidates: readonly Member[], members: readonly Member[]): Member | undefined {
  const neighbours = (zone: string) => members.filter((one) => one.zone === zone).length;
  return candidates.toSorted(
    (one, other) => Number(one.isReady) - Number(other.isReady) || neighbours(other.zone) - neighbours(one.zone),
  )[0];
}
