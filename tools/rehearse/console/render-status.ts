/**
 * Renders the output of `npm run rehearse -- status`: one block per region, one column per zone, and the health of each
 * instance.
 */

import type { InstanceStatus, Status } from './protocol.ts';

const COLUMN_WIDTH = 24;
const HEALTH_SYMBOLS = { healthy: '●', initial: '◐', unhealthy: '✗', none: '·' } as const;

export function renderStatus(status: Status): readonly string[] {
  const { environment, isReady, step, machines: instances, isCut, delayMs, lost, refused: deniedCalls } = status;
  const regions = [...Map.groupBy(instances, ({ region }) => region)].sort(([a], [b]) => a.localeCompare(b));
  const link = isCut ? '══╳══ cut' : `═════ ${delayMs} ms`;
  const state = isReady ? 'ready' : `at "${step}"`;
  return [
    `${environment}: ${state}, ${instances.length} instances${regions.length > 1 ? `; between the regions ${link}` : ''}`,
    ...regions.flatMap(([region, regionInstances]) => ['', ...regionLines(region, regionInstances, lost)]),
    '',
    ...status.databases.map(({ region, isWriter }) => `MySQL in ${region}: ${isWriter ? 'writer' : 'replica'}`),
    ...status.syncDatabases.map(({ region }) => `MySQL in ${region}: Sync storage`),
    `${HEALTH_SYMBOLS.healthy} healthy  ${HEALTH_SYMBOLS.initial} initializing  ${HEALTH_SYMBOLS.unhealthy} unhealthy  ${HEALTH_SYMBOLS.none} no load balancer`,
    ...(deniedCalls.length === 0
      ? []
      : ['', 'API calls denied to instances:', ...deniedCalls.map((call) => `  ${call}`)]),
  ];
}

/** Returns a one-line progress summary for use during startup. */
export function renderProgress(instances: readonly InstanceStatus[]): string {
  const notHealthy = instances.filter(({ health }) => health === 'initial' || health === 'unhealthy');
  return `instances: ${instances.length} running, ${notHealthy.length} not yet healthy`;
}

function regionLines(region: string, instances: readonly InstanceStatus[], lost: readonly string[]): readonly string[] {
  const zones = [...new Set(instances.map(({ zone }) => zone))].sort();
  const columns = zones.map((zone) =>
    instances
      .filter((instance) => instance.zone === zone)
      .map(formatInstance)
      .sort(),
  );
  const height = Math.max(...columns.map(({ length }) => length));
  const title = (regionOrZone: string) => (lost.includes(regionOrZone) ? `${regionOrZone} LOST` : regionOrZone);
  return [
    title(region),
    `  ${zones.map((zone) => title(zone).padEnd(COLUMN_WIDTH)).join('')}`.trimEnd(),
    ...Array.from({ length: height }, (_, row) =>
      `  ${columns.map((column) => (column[row] ?? '').padEnd(COLUMN_WIDTH)).join('')}`.trimEnd(),
    ),
  ];
}

function formatInstance({ name, region, health }: InstanceStatus): string {
  return `${HEALTH_SYMBOLS[health ?? 'none']} ${name.replace(`.${region}`, '')}`;
}
