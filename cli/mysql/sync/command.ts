/** Defines the `picl-idp sync` commands: `init` and `migrate`. */

import { Command } from 'commander';
import { jsonOption } from '../../../app/cli/options.ts';
import { importEnvironment } from '../../project/options.ts';

export function syncCommand(): Command {
  return new Command('sync')
    .description("Sets up an environment's Sync storage.")
    .addCommand(subcommand('init', 'Creates the schema and the login, and registers each node once it works.'))
    .addCommand(subcommand('migrate', 'Runs pending migrations of each Sync database.'));
}

function subcommand(verb: 'init' | 'migrate', description: string): Command {
  return new Command(verb)
    .description(description)
    .argument('<environment>', 'for example prod')
    .option('--region <region>', 'only the node in this region')
    .addOption(jsonOption())
    .addHelpText('after', '\nSafe to run again. `picl-idp deploy` runs it when it is needed.')
    .action(async (name: string, options: { readonly json: boolean; readonly region?: string }) => {
      const environment = await importEnvironment(name);
      const { setUpSyncAndPrint } = await import('./setup.ts');
      await setUpSyncAndPrint(environment, { ...options, registers: verb === 'init' }, console);
    });
}
