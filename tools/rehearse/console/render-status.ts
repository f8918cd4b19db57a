/**
 * Renders the output of `npm run rehearse -- status`: one block per region, one column per zone, and the health of each
 * instance.
 */

import type { InstanceStatus, Status } from './protocol.ts';

const COLUMN = 24;
const MARKS = { healthy: '●', initial: '◐', unhealthy: '✗', none: '·' } as const;

export function renderStatus(status: Status): readonly string[] {
  const { environment, isReady, step, machines, isCut, delayMs, lost, refused } = status;
  const regions = [...Map.groupBy(machines, ({ region }) => region)].sort(([one], [other]) => one.localeCompare(other));
  const link = isCut ? '══╳══ cut' : `═════ ${delayMs} ms`;
  const state = isReady ? 'ready' : `at "${step}"`;
  return [
    `${environment}: ${state}, ${machines.length} instances${regions.length > 1 ? `; between the regions ${link}` : ''}`,
    ...regions.flatMap(([region, own]) => ['', ...regionLines(region, own, lost)]),
    '',
    `${MARKS.healthy} healthy  ${MARKS.initial} initializing  ${MARKS.unhealthy} unhealthy  ${MARKS.none} no load balancer`,
    ...(refused.length === 0 ? [] : ['', 'API calls denied to instances:', ...refused.map((one) => `  ${one}`)]),
  ];
}

/** Returns a one-line progress summary for use during startup. */
export function renderProgress(machines: readonly InstanceStatus[]): string {
  const waiting = machines.filter(({ health }) => health === 'initial' || health === 'unhealthy');
  return `instances: ${machines.length} running, ${waiting.length} not yet healthy`;
}

function regionLines(region: string, machines: readonly InstanceStatus[], lost: readonly string[]): readonly string[] {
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

function machineText({ name, region, health }: InstanceStatus): string {
  return `${MARKS[health ?? 'none']} ${name.replace(`.${region}`, '')}`;
}
