/** `picl-idp doctor` check that an environment that keeps data has a current export of its secrets. */

import type { Environment } from '../../regions/schema.ts';
import { digestOf, ESCROW_SETUP, readExportRecord } from '../escrow/export.ts';
import { openSecretHolder } from '../escrow/open.ts';
import { type Check, fault, ok, type Result, warning } from './finding.ts';

export const escrowCheck: Check = {
  name: 'key escrow',
  async run({ environment }) {
    // The backups of a box include its secrets.
    const needsEscrow = environment.keepsData && environment.kind === 'cluster';
    if (!needsEscrow && environment.backups?.escrowKey === undefined) return [];
    return [{ subject: escrowCheck.name, ...(await checkEscrow(environment)) }];
  },
};

/** Reads no secret's value, so it sets off no alarm. */
async function checkEscrow(environment: Environment): Promise<Result> {
  const publicKey = environment.backups?.escrowKey;
  if (publicKey === undefined) return reportMissingKey(environment);
  using cleanup = new DisposableStack();
  const holder = await openSecretHolder(environment, cleanup);
  const versions = await holder.versions();
  const record = await readExportRecord(environment);
  if (record === undefined && versions.size === 0) return { verdict: 'cannot-tell', detail: 'not deployed yet' };
  const remedy = `npx picl-idp escrow export ${environment.name} FILE`;
  if (record === undefined) return fault('the secrets have never been exported', remedy);
  const missing = holder.names.filter((name) => !versions.has(name));
  if (missing.length > 0)
    return fault(
      `these secrets have no value: ${missing.join(', ')}`,
      'deploy, or see docs/operations/disaster-recovery.md',
    );
  const lastExport = `the export of ${record.exportedAt}`;
  if (record.publicKey !== publicKey) return fault(`${lastExport} is encrypted to another key`, remedy);
  const changed = [...versions].filter(([name, version]) => !record.digests.includes(digestOf(name, version)));
  if (changed.length === 0) return ok(`${lastExport} is current`);
  return fault(`${lastExport} is older than ${changed.map(([name]) => name).join(', ')}`, remedy);
}

/** Copies in a second account are meant to outlive this account, but the keyring would be lost with it. */
function reportMissingKey({ backups }: Environment): Result {
  if (backups?.copyToAccount === undefined)
    return warning('if the keyring is lost, no backup can be decrypted', ESCROW_SETUP);
  const detail = `the copies in account ${backups.copyToAccount} cannot be decrypted without an export of the secrets`;
  return fault(detail, ESCROW_SETUP);
}
