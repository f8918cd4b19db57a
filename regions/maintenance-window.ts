/** The setting for Aurora's weekly maintenance, and the RDS windows that follow from it. */

import * as z from 'zod';

const DAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const;
const HOURS = 'an integer from 0 to 23';
/** The shortest window that RDS accepts. */
const SLOT_MINUTES = 30;
const DAY_MINUTES = 24 * 60;
const WEEK_MINUTES = 7 * DAY_MINUTES;

export const maintenanceWindow = z.strictObject({
  /** The day of the week. */
  day: z.enum(DAYS, { error: DAYS.join(', ') }),
  /** The hour, in UTC. */
  hour: z.int({ error: HOURS }).min(0, { error: HOURS }).max(23, { error: HOURS }),
});

export type MaintenanceWindow = z.infer<typeof maintenanceWindow>;

export interface RdsWindows {
  /** For engine patches. */
  readonly cluster: string;
  /** For operating system patches, one for each of the two instances. */
  readonly instances: readonly string[];
  /** The daily snapshot. RDS rejects a maintenance window that overlaps it, so it cannot stay random. */
  readonly backup: string;
}

/**
 * The writer cannot move while the regions have different patch levels, so their cluster windows are adjacent.
 * @param followsSecondary whether this is the primary of two clusters. AWS advises patching the secondary first.
 */
export function rdsWindows({ day, hour }: MaintenanceWindow, followsSecondary: boolean): RdsWindows {
  const start = DAYS.indexOf(day) * DAY_MINUTES + hour * 60;
  const minuteOfWeek = (slot: number) => (start + slot * SLOT_MINUTES + WEEK_MINUTES) % WEEK_MINUTES;
  const timeAt = (slot: number) => new Date(minuteOfWeek(slot) * 60_000).toISOString().slice(11, 16);
  const dayAndTimeAt = (slot: number) => `${DAYS[Math.floor(minuteOfWeek(slot) / DAY_MINUTES)]}:${timeAt(slot)}`;
  const weekly = (slot: number) => `${dayAndTimeAt(slot)}-${dayAndTimeAt(slot + 1)}`;
  return {
    cluster: weekly(followsSecondary ? 1 : 0),
    instances: [weekly(2), weekly(3)],
    backup: `${timeAt(-2)}-${timeAt(-1)}`,
  };
}
