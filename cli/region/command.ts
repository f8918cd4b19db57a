/**
 * Defines `picl-idp region fence`, which declares a region lost so that the other regions serve without it, and
 * `unfence`, which reverses that.
 */

import { Command, Option } from 'commander';
import { jsonOption } from '../../app/cli/options.ts';
import type { FenceOptions } from '../cassandra/region/fence.ts';
import { writerCommands } from '../mysql/region/command.ts';
import { contactOption, ignoredAssemblyOption, ringOption } from '../project/options.ts';

export function regionCommand(): Command {
  const region = new Command('region').description(
    'Fences a lost region or lifts the fence (Cassandra), or moves the writer to another region (MySQL).',
  );
  region.addCommand(
    fenceCommand(
      'fence',
      'Declares a region lost. Prints the consequences first, and the recovery steps afterwards.',
    ).option('--reason <text>', 'a note for other operators, stored with the fence', ''),
  );
  region.addCommand(fenceCommand('unfence', 'Returns a region to service once it is up and repaired.'));
  for (const command of writerCommands()) region.addCommand(command);
  return region;
}

function fenceCommand(verb: 'fence' | 'unfence', description: string): Command {
  return new Command(verb)
    .description(description)
    .argument('<region>', 'for example us-west-2')
    .addOption(new Option('--environment <name>', 'for example prod'))
    .addOption(ringOption())
    .addOption(contactOption())
    .option('--yes', 'skip the confirmation prompt', false)
    .option('--dry-run', 'print the consequences without changing anything', false)
    .addOption(ignoredAssemblyOption())
    .addOption(jsonOption())
    .action(async (region: string, options: FenceOptions) => {
      const [{ fenceAndPrint }, { promptOnTerminal }] = await Promise.all([
        import('../cassandra/region/fence.ts'),
        import('../project/this-process.ts'),
      ]);
      await fenceAndPrint({ region, verb }, options, { output: console, prompt: promptOnTerminal });
    });
}
