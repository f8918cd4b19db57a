/** Defines the `picl-idp store` commands: `move` and `import-secrets`. */

import { Command } from 'commander';
import { defaultDataFolder, jsonOption } from '../../app/cli/options.ts';
import { moveCommand } from '../../app/cli/store/command.ts';
import { contactOption } from '../project/options.ts';
import type { ImportOptions } from './import-secrets.ts';

export function storeCommand(): Command {
  const store = new Command('store').description('Moves the accounts between SQLite, MySQL and Cassandra.');
  store.addCommand(moveCommand(async () => (await import('./open.ts')).CHECKOUT_STORES).addOption(contactOption()));
  store
    .command('import-secrets')
    .description("Copies a box's keyring, signing keys and token secret to an environment. Run it before keys init.")
    .argument('<environment>', 'for example prod')
    .option('--data <folder>', "the box's data folder", defaultDataFolder())
    .option('--replace', 'replace existing values; only for an environment without accounts', false)
    .addOption(jsonOption())
    .action(async (environment: string, options: ImportOptions) => {
      const { importSecrets } = await import('./import-secrets.ts');
      const { loadEnvironment } = await import('../project/environments.ts');
      process.exitCode = await importSecrets(loadEnvironment(environment), options, console);
    });
  return store;
}
