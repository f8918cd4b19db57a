/** Settings of the services that a proof runs: the box's, with a region of the ring as their store. */

import type { DataFolder } from '../../../app/box/data-folder.ts';
import { readBox } from '../../../app/box/options.ts';
import { type BoxPorts, planBox, type Role } from '../../../app/box/roles.ts';
import { ACCOUNTS_HOST } from '../ring/plan.ts';
import type { Ring } from '../ring/ring.ts';

/** The public URL of all regions: its host is under the MAC of each request, whichever region is asked. */
export const PUBLIC_URL = `http://${ACCOUNTS_HOST}`;

/** What the services of a region have otherwise than those of a box. */
const ownSettings = (
  region: string,
  { description }: Ring,
): Readonly<Partial<Record<Role['name'], Role['settings']>>> => ({
  dbwriter: {
    DBWRITER_REGION: region,
    DBWRITER_JOURNAL: description.regions.find(({ name }) => name === region)?.journal ?? '',
  },
  webhead: {
    // As in the topology: a 503 must be as prompt as there.
    WEBHEAD_CALL_MS_MAX: '2500',
    // Stretching is proved elsewhere, and would take the processors that the ring needs.
    WEBHEAD_VERIFIER_VERSION: '0',
    WEBHEAD_STRETCHER_WAITING_MAX: '1000',
  },
});

interface RegionParts {
  readonly ring: Ring;
  readonly region: string;
  readonly ports: BoxPorts;
  readonly data: DataFolder;
  /** Has the pages. */
  readonly folder: string;
}

export function planRegion({ ring, region, folder, ...parts }: RegionParts): readonly Role[] {
  const parameters = ['--data', folder, '--public-url', PUBLIC_URL, '--processes', '1'];
  const box = readBox({ parameters, environment: {} });
  const { roles } = planBox(box, { ...parts, release: folder, ring: ring.access(region) });
  const own = ownSettings(region, ring);
  // No proof asks for tokens by HTTP.
  return roles
    .filter(({ name }) => name !== 'tokenserver')
    .map((role) => ({ ...role, settings: { ...role.settings, ...own[role.name] } }));
}
