/** Runs `picl-idp cluster enable-account-security`, with which the operator confirms that no older release runs. */

import { enableSecurity } from '../../app/storage/cassandra/security-gate.ts';
import { type OperationOptions, runOperation, type Terminal } from '../cassandra/ring/operation.ts';
import { type StoreOptions, selectMysql } from '../mysql/aurora/select.ts';

/** @throws the errors of `runOperation`; SchemaRefused if the migration has not run. */
export async function enableSecurityAndPrint(
  environment: string | undefined,
  options: OperationOptions & StoreOptions,
  terminal: Terminal,
): Promise<void> {
  if (await selectMysql(environment, options)) {
    const text = `${environment}: account security is always enabled on MySQL, which older releases cannot use`;
    const summary = { environment, store: 'mysql', dryRun: options.dryRun };
    return terminal.output.log(options.json ? JSON.stringify(summary) : text);
  }
  return runOperation(environment, { ...options, ...terminal }, ({ plan }) => ({
    announcement: [
      `${plan.name}: this enables two-step authentication, recovery keys and account locks.`,
      'Continue only if every webhead, dbwriter and token server, in every region, runs a release that has the migration 0008-security. An older one that is still running would accept a password alone.',
      'THIS CANNOT BE UNDONE: older releases will refuse to use the cluster, so you cannot roll back to them.',
    ],
    summary: () => ({ dryRun: options.dryRun }),
    skipLock: true,
    run: ({ session }) => enableSecurity(session),
    outcome: () => 'account security is enabled',
  }));
}
