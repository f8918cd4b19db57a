/** Defines `picl-idp synth`. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { requireProject } from '../project/options.ts';
import { API_RULE_NAMES } from '../topology/api-rule-names.ts';
import type { SynthOptions } from './main.ts';

export function synthCommand(): Command {
  return new Command('synth')
    .description(
      'Synthesizes and validates the templates of all environments. Needs no AWS account, credentials or network.',
    )
    .option('--output <folder>', 'the output folder; an existing assembly is replaced', validateOutputFolder, 'cdk.out')
    .option('--acknowledged', 'list the acknowledged findings with their reasons', false)
    .addOption(new Option('--skip-check <names...>', "rules of AWS's APIs not to check").choices(API_RULE_NAMES))
    .showHelpAfterError('(run npx picl-idp synth --help for usage)')
    .action(async (options: SynthOptions) => {
      await requireProject('synth');
      const { runSynth } = await import('./main.ts');
      runSynth(options);
    });
}

/** @throws InvalidArgumentError if the folder contains other files, which synthesis would delete. */
function validateOutputFolder(folder: string): string {
  const isSafeToReplace =
    !existsSync(folder) || existsSync(join(folder, 'manifest.json')) || readdirSync(folder).length === 0;
  if (!isSafeToReplace)
    throw new InvalidArgumentError('Allowed: a folder that is new, is empty or contains an assembly.');
  return folder;
}
