/**
 * What a box (the single-host deployment) prints once it is ready. A terminal gets a summary for the operator. A pipe
 * or file gets lines that scripts can parse.
 */

import { join, resolve } from 'node:path';
import { accountPreferences } from '../platform/firefox/firefox-preferences.ts';
import { isLoopbackUrl } from '../platform/http/addresses.ts';
import { logsFolder } from '../platform/log/log.ts';
import { BOX_LOGS_FOLDER } from '../platform/log/log-segments.ts';
import type { Admin } from './admin/start.ts';
import type { BackupStatus } from './backup/schedule/status.ts';
import { tokenServerPreference } from './external-accounts/firefox-preferences.ts';
import type { BoxConfig } from './options/config.ts';
import { needsInvitation, signUpPolicyOf } from './options/mode.ts';
import { operatorCommand } from './options/operator-command.ts';
import type { BoxPlan } from './plan/roles.ts';

/** The menu path is the same on every operating system. */
const IMPORT_HINT = '(Firefox: Settings, Manage certificates, Authorities, Import)';

interface StartResult {
  readonly config: BoxConfig;
  /** The CA certificate that browsers must trust. Set only with `--https`. */
  readonly authorityFile: string | undefined;
  /** Undefined without `--admin`. */
  readonly admin?: Pick<Admin, 'url' | 'setupLink'> | undefined;
  /** The command that started the box, such as `npm start --`. */
  readonly startedBy: string;
  /** Undefined if backups are off. */
  readonly backupStatus?: BackupStatus | undefined;
  readonly startupMs: number;
}

export function printReady(plan: BoxPlan, result: StartResult): void {
  const lines = process.stdout.isTTY ? summary(plan, result) : linesToParse(plan, result);
  process.stdout.write(`${lines.join('\n')}\n`);
}

/** The last line signals that all services are ready. */
function linesToParse(plan: BoxPlan, result: StartResult): readonly string[] {
  const { config, authorityFile, admin, backupStatus, startupMs } = result;
  const { publicUrl, mailUrl, tokenEndpoint, builtInStorage, externalAccounts } = plan;
  const lines: string[] = [];
  // Without a token server, Firefox has nothing to sync with.
  if (tokenEndpoint !== undefined) {
    const preferences =
      externalAccounts === undefined ? accountPreferences(publicUrl) : tokenServerPreference(externalAccounts);
    const assignments = Object.entries(preferences).map((preference) => preference.join('='));
    lines.push(`firefox ${assignments.join(' ')}`, `tokens ${tokenEndpoint}`);
  }
  if (builtInStorage !== undefined) lines.push(`storage ${builtInStorage.node}`);
  if (authorityFile !== undefined) lines.push(`trust ${authorityFile} ${IMPORT_HINT}`);
  if (admin !== undefined) lines.push(`admin ${describeAdmin(admin)}`);
  if (needsInvitation(config)) lines.push(`sign-up is closed; to admit a user, run: ${nextCommand(plan, result)}`);
  for (const { message } of backupStatus?.notices ?? []) lines.push(`backups ${message}`);
  const urls = mailUrl === undefined ? publicUrl : `${publicUrl} ${mailUrl}`;
  return [...lines, `ready ${urls} in ${startupMs} ms`];
}

function summary(plan: BoxPlan, result: StartResult): readonly string[] {
  const { config, authorityFile, admin, backupStatus } = result;
  const rows = {
    Data: config.BOX_DATA_FOLDER,
    Logs: logsFolder() ?? join(config.BOX_DATA_FOLDER, BOX_LOGS_FOLDER),
    Backups: backupStatus?.folder,
    Email: plan.mailUrl,
    Trust: authorityFile && `${authorityFile} ${IMPORT_HINT}`,
    // With external accounts, the status server serves this page.
    Devices: `${plan.publicUrl}/connect_another_device`,
    Admin: admin && describeAdmin(admin),
    // The admin page replaces these commands.
    Next: admin === undefined ? nextCommand(plan, result) : undefined,
  };
  const table = Object.entries(rows).flatMap(([name, value]) => (value ? [`  ${name.padEnd(9)}${value}`] : []));
  const warnings = (backupStatus?.notices ?? []).flatMap(({ message }) => [`Warning: ${message}`, '']);
  return ['', `picl-idp is ready at ${plan.publicUrl}`, '', ...table, '', ...warnings, 'Press Ctrl-C to stop it.'];
}

function describeAdmin({ url, setupLink }: NonNullable<StartResult['admin']>): string {
  return setupLink === undefined ? url : `${setupLink.url} (shows the admin token once, within an hour)`;
}

/**
 * Suggests the command that gets the first user started.
 * @returns undefined if no command is needed, because users can follow the page in the `Devices` row on their own
 */
function nextCommand({ publicUrl, externalAccounts }: BoxPlan, { config, startedBy }: StartResult): string | undefined {
  const dataFolder = config.BOX_DATA_FOLDER === resolve('data') ? undefined : config.BOX_DATA_FOLDER;
  const command = (...parameters: readonly string[]) => operatorCommand({ dataFolder, startedBy }, parameters);
  if (externalAccounts !== undefined)
    return signUpPolicyOf(config) === 'open' ? undefined : command('users', 'allow', 'UID');
  if (needsInvitation(config) || config.BOX_MAIL === false) return command('accounts', 'invite', 'you@example.org');
  return isLoopbackUrl(publicUrl) ? command('firefox') : undefined;
}
