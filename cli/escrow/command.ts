/** Defines `picl-idp escrow`, which keeps an encrypted copy of an environment's secrets outside AWS. */

import { Command, Option } from 'commander';
import { jsonOption } from '../../app/cli/options.ts';
import { importEnvironment } from '../project/options.ts';
import type { ImportOptions } from './import.ts';

interface JsonOption {
  readonly json: boolean;
}

const keyOption = () => new Option('--key <file>', 'the private key from escrow keygen').makeOptionMandatory();

export function escrowCommand(): Command {
  const escrow = new Command('escrow')
    .description("Keeps an encrypted copy of an environment's secrets, without which its backups are useless.")
    .addHelpText('after', '\nSee docs/operations/disaster-recovery.md.');
  escrow
    .command('keygen')
    .description('Creates a private key to keep offline, and prints its public key. Needs no network.')
    .argument('<file>', 'the private key file to create')
    .addOption(jsonOption())
    .action(async (file: string, { json }: JsonOption) => {
      const escrowKey = await (await import('./file.ts')).createKeyFile(file);
      const text = `Keep ${file} offline. Add its public key to the environment in regions/:\n  backups: { escrowKey: '${escrowKey}' },`;
      console.log(json ? JSON.stringify({ file, escrowKey }) : text);
    });
  escrow
    .command('export')
    .description("Writes all of an environment's secrets to a file, encrypted to its backups.escrowKey.")
    .argument('<environment>', 'for example prod')
    .argument('<file>', 'the file to create')
    .addOption(jsonOption())
    .action(async (name: string, file: string, { json }: JsonOption) => {
      await (await import('./export.ts')).exportSecrets(await importEnvironment(name), { file, json }, console);
    });
  escrow
    .command('verify')
    .description('Decrypts an export, and lists its secrets without their values. Needs no network.')
    .argument('<file>', 'a file from escrow export')
    .addOption(keyOption())
    .addOption(jsonOption())
    .action(async (file: string, { key, json }: JsonOption & { readonly key: string }) => {
      const { environment, exportedAt, secrets } = await (await import('./file.ts')).readEscrowFile(file, key);
      const names = Object.keys(secrets);
      const text = `${file} has these secrets of ${environment}, exported at ${exportedAt}: ${names.join(', ')}`;
      console.log(json ? JSON.stringify({ environment, exportedAt, secrets: names }) : text);
    });
  escrow
    .command('import')
    .description('Gives an environment its exported secrets back, and cancels their scheduled deletion.')
    .argument('<environment>', 'for example prod')
    .argument('<file>', 'a file from escrow export')
    .addOption(keyOption())
    .option('--replace', 'replace the different keys of an environment that was deployed again')
    .addOption(new Option('--keep-existing', 'import only the secrets that are empty or not JSON').conflicts('replace'))
    .option('--yes', 'with --replace, do not ask on a terminal', false)
    .option('--recreate', 'create the secrets that were permanently deleted from a deployed stack', false)
    .option('--dry-run', 'only print what would be imported', false)
    .addOption(jsonOption())
    .addHelpText('after', '\nSafe to run again after an interruption.')
    .action(async (name: string, file: string, options: Omit<ImportOptions, 'file'> & { readonly yes: boolean }) => {
      if (options.replace && !options.yes && !options.dryRun && process.stdin.isTTY) {
        console.error(`--replace makes the current accounts of ${name} unreadable, unless the file has their keyring.`);
        const { confirmByName, promptOnTerminal } = await import('../project/this-process.ts');
        await confirmByName(promptOnTerminal, 'change', name);
      }
      const { importEscrow } = await import('./import.ts');
      process.exitCode = await importEscrow(await importEnvironment(name), { ...options, file }, console);
    });
  return escrow;
}
