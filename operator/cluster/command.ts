/** `picl-idp cluster`: the ring as a whole. */

import { Command } from 'commander';
import { jsonOption, wholeUpTo } from '../../app/operator/options.ts';
import { contactOption, ringOption, unreadAssemblyOption } from '../options.ts';
import type { InitOptions } from './init.ts';
import type { MigrateOptions } from './migrate.ts';

const AT_ONCE_MAX = 12;

export function clusterCommand(): Command {
  const cluster = new Command('cluster').description('Makes the ring, and brings its schema to this release.');
  cluster
    .command('init')
    .description('Raises the ring node by node, then makes its logins, keyspaces and schema.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(contactOption())
    .option('--at-once <nodes>', 'how many nodes are raised at once, after the first', wholeUpTo(AT_ONCE_MAX), 1)
    .addOption(unreadAssemblyOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      '\nRun it again whenever it was stopped: each step asks the ring whether it is done. docs/ring-operation.md says how to reach the ring.\nA node that lost its volume is not raised empty: picl-idp ring replace gives it its rows.',
    )
    .action(async (environment: string | undefined, options: InitOptions) => {
      const { initializeAndPrint } = await import('./init.ts');
      await initializeAndPrint(environment, options, console);
    });
  cluster
    .command('migrate')
    .description('Runs the schema migrations that the ring lacks. All its nodes must be up.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(contactOption())
    .option('--dry-run', 'only print what would run', false)
    .addOption(unreadAssemblyOption())
    .addOption(jsonOption())
    .addHelpText('after', '\nSafe from several machines at once: one runs a step, the others wait for its end.')
    .action(async (environment: string | undefined, options: MigrateOptions) => {
      const { migrateAndPrint } = await import('./migrate.ts');
      await migrateAndPrint(environment, options, console);
    });
  return cluster;
}
