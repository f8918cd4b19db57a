/** Defines the `picl-idp sync` commands: `init`, `migrate` and `evacuate`. */

import { Command } from 'commander';
import { integerUpTo, jsonOption } from '../../../app/cli/options.ts';
import { importEnvironment } from '../../project/options.ts';
import type { EvacuateOptions } from './evacuate.ts';

const USERS_PER_SECOND = { default: 10, max: 10_000 };

export function syncCommand(): Command {
  return new Command('sync')
    .description("Sets up an environment's Sync storage, and evacuates a lost node.")
    .addCommand(subcommand('init', 'Creates the schema and the login, and registers each node once it works.'))
    .addCommand(subcommand('migrate', 'Runs pending migrations of each Sync database.'))
    .addCommand(evacuateCommand());
}

function evacuateCommand(): Command {
  return new Command('evacuate')
    .description("Moves a lost node's users to the other region's node. Their devices upload all data again.")
    .argument('<environment>', 'for example prod')
    .requiredOption('--from <region>', 'the region of the lost node')
    .option(
      '--per-second <users>',
      'users to move per second',
      integerUpTo(USERS_PER_SECOND.max),
      USERS_PER_SECOND.default,
    )
    .option('--yes', 'do not ask for confirmation', false)
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
This cannot be undone. Data that no device holds is lost.
Needs only the surviving region, in which accounts must be writable. Run it again to resume after an interruption.`,
    )
    .action(async (name: string, options: EvacuateOptions) => {
      const environment = await importEnvironment(name);
      const { evacuateAndPrint } = await import('./evacuate.ts');
      await evacuateAndPrint(environment, options, console);
    });
}

function subcommand(verb: 'init' | 'migrate', description: string): Command {
  return new Command(verb)
    .description(description)
    .argument('<environment>', 'for example prod')
    .option('--region <region>', 'only the node in this region')
    .addOption(jsonOption())
    .addHelpText('after', '\nSafe to run again. `npx picl-idp deploy` runs it when it is needed.')
    .action(async (name: string, options: { readonly json: boolean; readonly region?: string }) => {
      const environment = await importEnvironment(name);
      const { setUpSyncAndPrint } = await import('./setup.ts');
      await setUpSyncAndPrint(environment, { ...options, registers: verb === 'init' }, console);
    });
}
