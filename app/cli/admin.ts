/** Defines `picl-idp admin`, for the admin page of a box (the single-host deployment). */

import { resolve } from 'node:path';
import { Command } from 'commander';
import type { Output } from '../platform/terminal/output.ts';
import { formatTime } from '../platform/text/format.ts';
import { defaultDataFolder, jsonOption } from './options.ts';

interface ResetOptions {
  readonly data: string;
  readonly json: boolean;
}

export function adminCommand(): Command {
  const resetToken = new Command('reset-token')
    .description('Revokes the admin token, ends all admin sessions, and prints a link that reveals a new token once.')
    .option('--data <folder>', 'data folder of a box on this host', defaultDataFolder())
    .addOption(jsonOption())
    .action((options) => resetAdminToken(options, console));
  return new Command('admin').description('Replaces the token of the admin page.').addCommand(resetToken);
}

async function resetAdminToken({ data, json }: ResetOptions, output: Output): Promise<void> {
  const { readLocalTarget } = await import('./dbwriter-target.ts');
  const { resetToken } = await import('../box/admin/token-file.ts');
  const { accountsUrl } = await readLocalTarget(data, 'start one with --admin, or pass its folder with --data');
  const { url, expiresAt } = await resetToken(resolve(data), { publicUrl: accountsUrl, now: Date.now() });
  if (json) return output.log(JSON.stringify({ link: url, expiresAt }));
  output.error(
    `The old token no longer works. This link shows a new one once, until ${formatTime(expiresAt)}. If the box is not running with --admin, its next start with that option prints a link instead:`,
  );
  output.log(url);
}
