/** Waits until the services of a box are ready, and records that in the data folder. */

import { setTimeout as wait } from 'node:timers/promises';
import { writeRecordsMarker } from '../data-folder/data-checks.ts';
import { writeOperatorsFile } from '../data-folder/operators-file.ts';
import type { BoxPlan, Role } from '../plan/roles.ts';
import { httpGet } from './health-checks.ts';
import type { MonitoringContext } from './monitoring.ts';

const POLL_INTERVAL_MS = 100;

/**
 * Waits for each role in dependency order. A webhead that is polled too early would log errors about its dependencies.
 * @param onServing called after each role is ready and has created its files
 */
export async function awaitRoles(plan: BoxPlan, context: MonitoringContext, onServing: () => void): Promise<void> {
  const { data, ports, certificate, ca } = context;
  const { roles, publicUrl } = plan;
  for (const role of roles) {
    while (!(await isServing(readinessUrlOf(role, plan), ca))) await wait(POLL_INTERVAL_MS);
    // Write these files only after the service has created its database. If a later start finds such a file but no
    // database, it reports the database as lost.
    if (role.name === 'dbwriter') {
      const certificateFile = certificate?.certificateFile;
      await writeOperatorsFile(data, { accountsUrl: publicUrl, certificateFile, dbwriterPort: ports.dbwriter });
    }
    if (role.name === 'syncstorage') writeRecordsMarker(data.recordsFile);
    onServing();
  }
}

/**
 * Returns the health check that shows whether a role has started. The box must be able to start while something that it
 * does not control is down, such as an external accounts service.
 */
function readinessUrlOf({ name, heartbeatUrl }: Role, { externalAccounts }: BoxPlan): string {
  // Without `?self`, the webhead's heartbeat includes the checks of the whole box.
  if (name === 'webhead') return `${heartbeatUrl}?self`;
  // The normal heartbeat would fail until the token server has the keys of the external accounts service.
  if (name === 'tokenserver' && externalAccounts !== undefined) return new URL('__lbheartbeat__', heartbeatUrl).href;
  return heartbeatUrl;
}

function isServing(url: string, ca: string | undefined): Promise<boolean> {
  return httpGet(url, ca).then(
    ({ statusCode }) => statusCode === 200,
    () => false,
  );
}
