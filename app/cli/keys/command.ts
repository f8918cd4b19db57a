/** Defines `picl-idp keys`, which rotates the signing keys. */

import { Command } from 'commander';
import { jsonOption } from '../options.ts';
import type { KeySetOptions, StepName } from './rotation.ts';

const STEPS: Readonly<Record<StepName, string>> = {
  show: 'Lists the keys and their states.',
  prepare: 'Creates the next key. Keysigners publish it after a restart, but do not sign with it yet.',
  promote: 'Activates the next key once it has been published for 24 hours. The previous key stays published.',
  retire: 'Removes previous keys 48 hours after they stopped signing.',
};

/** @param extraCommands additional subcommands, listed first in the help. */
export function keysCommand(...extraCommands: readonly Command[]): Command {
  const keys = new Command('keys').description('Rotates the signing keys in a key set file.');
  for (const extraCommand of extraCommands) keys.addCommand(extraCommand);
  keys
    .command('create')
    .description('Creates a key set file. Never overwrites an existing file.')
    .requiredOption('--file <path>', 'key set file')
    .addOption(jsonOption())
    .action(async (options: KeySetOptions) => {
      const { createKeySetFile } = await import('./rotation.ts');
      await createKeySetFile(options);
    });
  for (const [name, description] of Object.entries(STEPS)) {
    keys
      .command(name)
      .description(`${description} Restart the keysigners after each step.`)
      .requiredOption('--file <path>', 'key set file')
      .addOption(jsonOption())
      .action(async (options: KeySetOptions) => {
        const { rotate } = await import('./rotation.ts');
        await rotate(name as StepName, options);
      });
  }
  return keys;
}
