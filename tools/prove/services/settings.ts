/**
 * Service settings for fault-injection tests. They are the settings of a box (the single-host deployment), with one
 * region of the Cassandra test cluster as the store.
 */

import type { DataFolder } from '../../../app/box/data-folder/data-folder.ts';
import type { BoxPorts } from '../../../app/box/network/ports.ts';
import type { BoxConfig } from '../../../app/box/options/config.ts';
import { loadBoxConfig } from '../../../app/box/options/options.ts';
import { planBox, type Role } from '../../../app/box/plan/roles.ts';
import { ACCOUNTS_HOST } from '../../rigs/cassandra/plan.ts';
import type { TestCluster } from '../../rigs/cassandra/test-cluster.ts';

/** All regions share one public URL. A Hawk signature covers the host name, so this lets a client switch regions. */
export const PUBLIC_URL = `http://${ACCOUNTS_HOST}`;

export const WEBHEAD_OVERRIDES = {
  // Use the production timeout for calls to other services, so that a 503 arrives as quickly as on AWS.
  WEBHEAD_CALL_MS_MAX: '2500',
  // Version 0 skips the expensive password hash, which is tested elsewhere and would take CPU time from Cassandra.
  WEBHEAD_VERIFIER_VERSION: '0',
  WEBHEAD_STRETCHER_WAITING_MAX: '1000',
} as const;

/** Overrides of the box's settings. */
const settingOverrides = (
  region: string,
  { description }: TestCluster,
): Readonly<Partial<Record<Role['name'], Role['settings']>>> => ({
  dbwriter: {
    DBWRITER_REGION: region,
    DBWRITER_JOURNAL: description.regions.find(({ name }) => name === region)?.journal ?? '',
  },
  webhead: WEBHEAD_OVERRIDES,
});

export interface RegionOptions {
  readonly region: string;
  readonly ports: BoxPorts;
  readonly data: DataFolder;
  /** The directory with the built pages. */
  readonly folder: string;
}

/** The services listen on loopback, and need the development features although their URL has another host. */
export function regionConfig(folder: string): BoxConfig {
  const parameters = ['--data', folder, '--public-url', PUBLIC_URL, '--processes', '1'];
  return { ...loadBoxConfig({ parameters, environment: {} }), mode: 'development' };
}

export function planRegionServices(
  cluster: TestCluster,
  { region, folder, ...options }: RegionOptions,
): readonly Role[] {
  const { roles } = planBox(regionConfig(folder), { ...options, release: folder, cassandra: cluster.access(region) });
  const overrides = settingOverrides(region, cluster);
  return roles.map((role) => ({ ...role, settings: { ...role.settings, ...overrides[role.name] } }));
}
