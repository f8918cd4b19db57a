/** Implements `picl-idp backups restore`, which runs `picl-idp restore` on a box's instance. */

import { ACCOUNTS_NOT_KEPT } from '../../app/box/archive/manifest.ts';
import type { Output } from '../../app/cli/options.ts';
import { tableLines } from '../../app/cli/table-lines.ts';
import { timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws.ts';
import { BOX_BACKUP_KEY, boxBucketName, secondAccount } from '../../lib/backup/names.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { formatBackupTime } from '../cassandra/ring/restore/backup-sets.ts';
import { confirmByName, type Prompt } from '../project/this-process.ts';
import { type BoxResult, DEFINE_RUN_CLI, runScriptOnBox } from '../remote/box.ts';

const TIMEOUT_SECONDS = 4 * 3600;

/** One script, so that the box starts again even if the operator's command is interrupted. */
const RESTORE_SCRIPT = `${DEFINE_RUN_CLI}
const { execFileSync } = require("node:child_process");
execFileSync("systemctl", ["stop", "picl-idp-box-backup.service", "picl-idp-box.service"]);
const result = runCli(["restore", ...input.args], { AWS_REGION: input.region });
execFileSync("systemctl", ["start", "picl-idp-box.service"]);
return result;`;

export interface BoxRestoreOptions {
  readonly backup?: string;
  readonly fromCopy: boolean;
  readonly thoughUnrecorded: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly json: boolean;
}

interface Terminal {
  readonly output: Output;
  readonly prompt: Prompt;
}

interface BoxBackup {
  /** When S3 received it. */
  readonly name: string;
  readonly bytes: number;
  readonly url: string;
}

/** Lists the backups in one account's bucket, oldest first. */
export async function listBoxBackups(environment: Environment, account: string): Promise<readonly BoxBackup[]> {
  const { S3 } = (await import('@aws-sdk/client-s3')).default;
  const region = primaryRegion(environment).name;
  const Bucket = boxBucketName(environment, { account, region });
  return withClient(new S3({ region }), async (client) => {
    const backups: BoxBackup[] = [];
    let markers = {};
    for (;;) {
      const request = { Bucket, Prefix: BOX_BACKUP_KEY, ExpectedBucketOwner: account, ...markers };
      const page = await client.listObjectVersions(request, timeoutOptions()).catch((cause: unknown) => {
        throw wrapAwsError(`the backups in ${Bucket} cannot be listed`, cause);
      });
      for (const { Key, VersionId, LastModified, Size = 0 } of page.Versions ?? []) {
        const url = `s3://${Bucket}/${Key}?versionId=${VersionId}`;
        backups.unshift({ name: formatBackupTime(Number(LastModified)), bytes: Size, url });
      }
      if (page.IsTruncated !== true) return backups;
      markers = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
    }
  });
}

export async function restoreBox(
  environment: Environment,
  options: BoxRestoreOptions,
  terminal: Terminal,
): Promise<void> {
  const { name, shape, keepsData } = environment;
  const { thoughUnrecorded, json } = options;
  const { output, prompt } = terminal;
  if (!('oneMachine' in shape)) throw new Error(`${name} is not a box: use picl-idp ring restore or cluster restore`);
  if (!keepsData) throw new Error(`${name} has no backups, because it does not set keepsData`);
  assertBackupIsNamed(options);
  const bucketAccount = options.fromCopy ? secondAccount(environment) : environment.account;
  const region = primaryRegion(environment).name;
  await requireAccount({ account: environment.account, region });
  const backups = await listBoxBackups(environment, bucketAccount);
  // No default: a rebuilt box soon backs up its empty database, which is then the newest backup.
  if (options.backup === undefined) return printBackups(backups, { name, json, output });
  const backup = findBackup(backups, options.backup);
  for (const line of consequences(name, backup, options)) output.error(line);
  if (options.dryRun) {
    if (json) output.log(JSON.stringify({ dryRun: true, backup: backup.name }));
    return;
  }
  if (!options.yes) await confirmByName(prompt, 'restore', name);
  output.error(`restoring ${backup.bytes} bytes on the instance`);
  const args = [backup.url, ...(thoughUnrecorded ? [] : ['--keep-accounts']), ...(json ? ['--json'] : [])];
  const script = { script: RESTORE_SCRIPT, input: { args, region }, timeoutSeconds: TIMEOUT_SECONDS };
  const { status, stdout, stderr } = await runScriptOnBox<BoxResult>(environment, script);
  if (stderr.includes(ACCOUNTS_NOT_KEPT))
    throw new Error(`${ACCOUNTS_NOT_KEPT}. ${accountsGoBack(backup)} Pass --though-unrecorded to restore anyway`);
  if (status !== 0) throw new Error(`the restore failed, and the box was started again: ${stderr.trim()}`);
  output.log(stdout.trimEnd());
}

function assertBackupIsNamed({ backup, yes, dryRun, thoughUnrecorded }: BoxRestoreOptions): void {
  if (backup === undefined && (yes || dryRun || thoughUnrecorded))
    throw new Error('--yes, --dry-run and --though-unrecorded need --backup; omit them to list backups');
}

function printBackups(
  backups: readonly BoxBackup[],
  { name, json, output }: { readonly name: string; readonly json: boolean; readonly output: Output },
): void {
  const rows = backups.map((backup) => [backup.name, String(backup.bytes)]);
  if (json) output.log(JSON.stringify({ environment: name, backups }));
  else if (backups.length === 0) output.log(`${name} has no backup`);
  else for (const line of tableLines(['--backup', 'bytes'], rows)) output.log(line);
}

function findBackup(backups: readonly BoxBackup[], input: string): BoxBackup {
  const prefix = input.trim().toUpperCase().replace(' ', 'T');
  const matches = backups.filter(({ name }) => prefix !== '' && name.startsWith(prefix));
  if (matches[0] !== undefined && matches.length === 1) return matches[0];
  const allowed = (matches.length > 1 ? matches : backups).map(({ name }) => name).join(', ');
  throw new Error(`--backup: got "${input}", allowed: ${allowed || 'nothing, the bucket has no backups'}`);
}

function consequences(name: string, backup: BoxBackup, { thoughUnrecorded }: BoxRestoreOptions): readonly string[] {
  return [
    `${name} will be restored from its backup of ${backup.name}, and returns 503 meanwhile.`,
    'If its accounts are intact, they are kept, and only Sync data and missing secrets are restored.',
    thoughUnrecorded
      ? `WARNING: otherwise the accounts are restored too, and all users are signed out. ${accountsGoBack(backup)}`
      : 'Otherwise the restore stops, and changes nothing.',
  ];
}

function accountsGoBack({ name }: BoxBackup): string {
  return `A box has no journal, so a restore of its accounts undoes all sign-ups, deletions, password changes, second factors, recovery keys and locks since ${name}, and used codes work again.`;
}
