/** Implements `picl-idp backups restore`, which lists a box's backups, or runs `picl-idp restore` on its instance. */

import { ACCOUNTS_NOT_KEPT } from '../../app/box/backup/archive/manifest.ts';
import type { Output } from '../../app/platform/terminal/output.ts';
import { tableLines } from '../../app/platform/terminal/table-lines.ts';
import { secondAccount } from '../../lib/model/backup-names.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { confirmByName, type Prompt } from '../project/this-process.ts';
import { type BoxResult, DEFINE_RUN_CLI, runScriptOnBox } from '../remote/box.ts';
import { type BoxBackup, findBackup, listBoxBackups } from './box-bucket.ts';

/**
 * Twice the estimate for the largest box, in docs/operations/backups-on-aws.md. SSM allows 48 hours.
 * The estimates add three writes of the data for a backup, and one for a restore, to the measured reads.
 */
const RESTORE_TIMEOUT_SECONDS = 20 * 3600;

/**
 * JavaScript that runs on the instance: it stops the box, restores it and starts it. `runScriptOnBox` provides `input`.
 * The three steps are one script, so that the box starts again even if the operator's command is interrupted.
 */
const RESTORE_SCRIPT = `${DEFINE_RUN_CLI}
const { execFileSync } = require("node:child_process");
execFileSync("systemctl", ["stop", "picl-idp-box-backup.service", "picl-idp-box.service"]);
const result = runCli(["restore", ...input.args], { AWS_REGION: input.region });
execFileSync("systemctl", ["start", "picl-idp-box.service"]);
return result;`;

export interface BoxRestoreOptions {
  /** The time of a backup, or a unique prefix of it. @default - the backups are only listed */
  readonly backup?: string;
  /** An email address or an account's uid. @default - all users */
  readonly user?: string;
  /** Whether to read the bucket in the second account. */
  readonly fromCopy: boolean;
  /** Whether accounts that are not intact may be replaced by those in the backup. The flag is `--though-unrecorded`. */
  readonly allowAccountRollback: boolean;
  /** Passed on to `picl-idp restore`. @default - newer saved passwords are kept */
  readonly keepPasswords?: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly json: boolean;
}

interface Terminal {
  readonly output: Output;
  readonly prompt: Prompt;
}

export async function listOrRestoreBox(
  environment: Environment,
  options: BoxRestoreOptions,
  terminal: Terminal,
): Promise<void> {
  assertIsBoxWithBackups(environment);
  // No default: a rebuilt box soon backs up its empty database, which is then the newest backup.
  if (options.backup === undefined) return listBackups(environment, options, terminal.output);
  const backups = await loadBackups(environment, options);
  const backup = findBackup(backups, options.backup);
  printConsequences(environment, backup, options, terminal.output);
  if (options.dryRun) return printDryRunResult(backup, options, terminal.output);
  if (!options.yes) await confirmByName(terminal.prompt, 'restore', environment.name);
  await runRestore(environment, backup, options, terminal.output);
}

function assertIsBoxWithBackups({ name, kind, keepsData }: Environment): void {
  if (kind === 'cluster') throw new Error(`${name} is not a box: use npx picl-idp ring restore or cluster restore`);
  if (!keepsData) throw new Error(`${name} has no backups, because it does not set keepsData`);
}

async function loadBackups(environment: Environment, { fromCopy }: BoxRestoreOptions): Promise<readonly BoxBackup[]> {
  const bucketAccount = fromCopy ? secondAccount(environment) : environment.account;
  await requireAccount({ account: environment.account, region: primaryRegion(environment).name });
  return listBoxBackups(environment, bucketAccount);
}

async function listBackups(environment: Environment, options: BoxRestoreOptions, output: Output): Promise<void> {
  if (options.yes || options.dryRun || options.allowAccountRollback || options.user !== undefined)
    throw new Error('--user, --yes, --dry-run and --though-unrecorded need --backup; omit them to list backups');
  const backups = await loadBackups(environment, options);
  if (options.json) {
    output.log(JSON.stringify({ environment: environment.name, backups }));
  } else if (backups.length === 0) {
    output.log(`${environment.name} has no backup`);
  } else {
    const rows = backups.map(({ name, bytes }) => [name, String(bytes)]);
    for (const line of tableLines(['--backup', 'bytes'], rows)) output.log(line);
  }
}

function printConsequences(
  environment: Environment,
  backup: BoxBackup,
  { allowAccountRollback, keepPasswords, user }: BoxRestoreOptions,
  output: Output,
): void {
  output.error(`${environment.name} will be restored from its backup of ${backup.name}, and returns 503 meanwhile.`);
  if (user === undefined) printAccountConsequences(backup, allowAccountRollback, output);
  else
    output.error(
      `Only the Sync data of ${user} is replaced. After a password reset or a deletion, their account goes back too, with its earlier password.`,
    );
  output.error(
    keepPasswords === false
      ? 'Saved passwords that are newer than the backup are discarded, so changed ones can revert on every device.'
      : 'Saved passwords that are newer than the backup are kept if possible, so deleted ones stay deleted.',
  );
  output.error('The plan for each user is printed only after the restore, and --dry-run does not contact the box.');
}

function printAccountConsequences(backup: BoxBackup, allowAccountRollback: boolean, output: Output): void {
  output.error('If its accounts are intact, they are kept, and only Sync data and missing secrets are restored.');
  if (allowAccountRollback) {
    const rollback = describeAccountRollback(backup);
    output.error(`WARNING: otherwise the accounts are restored too, and all users are signed out. ${rollback}`);
  } else {
    output.error('Otherwise the restore stops, and changes nothing.');
  }
}

function printDryRunResult(backup: BoxBackup, { json }: BoxRestoreOptions, output: Output): void {
  if (json) output.log(JSON.stringify({ dryRun: true, backup: backup.name }));
}

/** @throws Error if the restore fails, or would roll back the accounts without `allowAccountRollback`. */
async function runRestore(
  environment: Environment,
  backup: BoxBackup,
  { allowAccountRollback, keepPasswords, user, json }: BoxRestoreOptions,
  output: Output,
): Promise<void> {
  const args = [backup.url];
  // The operator has confirmed that the accounts are replaced. A rebuilt box counts as another server.
  args.push(allowAccountRollback || user !== undefined ? '--yes' : '--keep-accounts');
  if (user !== undefined) args.push(`--user=${user}`);
  if (keepPasswords !== undefined) args.push(keepPasswords ? '--keep-passwords' : '--no-keep-passwords');
  if (json) args.push('--json');

  output.error(`restoring ${backup.bytes} bytes on the instance`);
  const { status, stdout, stderr } = await runScriptOnBox<BoxResult>(environment, {
    script: RESTORE_SCRIPT,
    input: { args, region: primaryRegion(environment).name },
    timeoutSeconds: RESTORE_TIMEOUT_SECONDS,
  });
  if (stderr.includes(ACCOUNTS_NOT_KEPT))
    throw new Error(
      `${ACCOUNTS_NOT_KEPT}. ${describeAccountRollback(backup)} Pass --though-unrecorded to restore anyway`,
    );
  if (status !== 0) throw new Error(`the restore failed, and the box was started again: ${stderr.trim()}`);
  output.log(stdout.trimEnd());
}

function describeAccountRollback({ name }: BoxBackup): string {
  return `A box has no journal, so a restore of its accounts undoes all sign-ups, deletions, account password changes, email address changes, second factors, recovery keys and locks since ${name}. Used codes and leaked account passwords work again. If the box was rebuilt since, its present users are replaced.`;
}
