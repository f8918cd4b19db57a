/** What runs, as a picture for a terminal: regions, their zones side by side, and machines with their health. */

import type { MachineStatus, Status } from './protocol.ts';

const COLUMN = 24;
const MARKS = { healthy: '●', initial: '◐', unhealthy: '✗', none: '·' } as const;

export function pictureOf(status: Status): readonly string[] {
  const { environment, isReady, step, machines, isCut, delayMs, lost, refused } = status;
  const regions = [...Map.groupBy(machines, ({ region }) => region)].sort(([one], [other]) => one.localeCompare(other));
  const link = isCut ? '══╳══ cut' : `═════ ${delayMs} ms`;
  const state = isReady ? 'ready' : `at "${step}"`;
  return [
    `${environment}: ${state}, ${machines.length} machines${regions.length > 1 ? `; between the regions ${link}` : ''}`,
    ...regions.flatMap(([region, own]) => ['', ...regionLines(region, own, lost)]),
    '',
    `${MARKS.healthy} well  ${MARKS.initial} not yet  ${MARKS.unhealthy} not well  ${MARKS.none} behind no balancer`,
    ...(refused.length === 0 ? [] : ['', 'refused to machines by their roles:', ...refused.map((one) => `  ${one}`)]),
  ];
}

/** One line, for a start that is under way. */
export function countOf(machines: readonly MachineStatus[]): string {
  const waiting = machines.filter(({ health }) => health === 'initial' || health === 'unhealthy');
  return `machines: ${machines.length} run, ${waiting.length} of them not well yet`;
}

function regionLines(region: string, machines: readonly MachineStatus[], lost: readonly string[]): readonly string[] {
  const zones = [...new Set(machines.map(({ zone }) => zone))].sort();
  const columns = zones.map((zone) =>
    machines
      .filter((one) => one.zone === zone)
      .map(machineText)
      .sort(),
  );
  const height = Math.max(...columns.map(({ length }) => length));
  const title = (place: string) => (lost.includes(place) ? `${place} LOST` : place);
  return [
    title(region),
    `  ${zones.map((zone) => title(zone).padEnd(COLUMN)).join('')}`.trimEnd(),
    ...Array.from({ length: height }, (_, row) =>
      `  ${columns.map((column) => (column[row] ?? '').padEnd(COLUMN)).join('')}`.trimEnd(),
    ),
  ];
}

function machineText({ name, region, health }: MachineStatus): string {
  return `${MARKS[health ?? 'none']} ${name.replace(`.${region}`, '')}`;
}
