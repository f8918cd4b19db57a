/** Lists the `picl-idp` commands that are available in both a release bundle and a source checkout. */

import type { Command } from 'commander';
import { accountsCommand } from './accounts/command.ts';
import { adminCommand } from './admin.ts';
import { assertionsCommand } from './assertions.ts';
import { nodesCommand, purgeCommand, secretsCommand, usersCommand } from './assignments/commands.ts';
import { backupCommand, restoreCommand } from './backup.ts';
import { firefoxCommand } from './firefox/command.ts';
import { migrateCommand } from './migrate.ts';
import { startCommand } from './start.ts';
import { storageCommand } from './storage/command.ts';

export function serviceCommands(): readonly Command[] {
  return [
    startCommand(),
    accountsCommand(),
    adminCommand(),
    backupCommand(),
    restoreCommand(),
    migrateCommand(),
    storageCommand(),
    nodesCommand(),
    usersCommand(),
    secretsCommand(),
    purgeCommand(),
    firefoxCommand(),
    assertionsCommand(),
  ];
}
