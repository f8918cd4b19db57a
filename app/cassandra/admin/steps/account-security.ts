/** The `cluster init` step that enables account security on a cluster that has never served. */

import { enableSecurity, isSecurityEnabled } from '../../../storage/cassandra/security-gate.ts';
import { SERVICE_ROLES } from './roles.ts';
import type { InitDeps, Step } from './step.ts';

/** Must run before the services get their permissions, so that an interrupted init still finds the cluster new. */
export function accountSecurityStep({ sessions }: Pick<InitDeps, 'sessions'>): Step {
  return {
    name: 'account security',
    title: 'enable account security',
    isDone: async () => isSecurityEnabled(await sessions.asOperator()),
    run: async () => enableSecurity(await sessions.asOperator()),
  };
}

/** Whether no service has access yet. A restore also revokes access, so the cluster must have no accounts either. */
export async function hasNeverServed({ sessions, logins }: Pick<InitDeps, 'sessions' | 'logins'>): Promise<boolean> {
  const session = await sessions.asOperator();
  for (const role of SERVICE_ROLES)
    if ((await session.read(`LIST ALL PERMISSIONS OF ${logins[role].username}`)).length > 0) return false;
  return (await session.read('SELECT uid FROM picl_claims.accounts LIMIT 1')).length === 0;
}
