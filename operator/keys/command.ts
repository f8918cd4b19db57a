/** `picl-idp keys` in a checkout, which has environments: it also gives their secrets their first values. */

import { Command, Option } from 'commander';
import { keysCommand } from '../../app/operator/keys/command.ts';
import { type Endpoint, jsonOption } from '../../app/operator/options.ts';
import { contactOption, ringOption, unreadAssemblyOption } from '../options.ts';
import { authoritiesCommand } from './authorities-command.ts';
import type { InitOptions } from './init.ts';
import type { PasswordsOptions } from './passwords.ts';
import type { RenewOptions } from './renew.ts';

/** On AWS key sets are in secrets: each step of a rotation reads one into a file, and writes it back. */
const ON_AWS = `
An environment has two key sets: idp-key-set signs certificates, token-key-set signs access tokens. Each step of a rotation on AWS:
  (umask 077; aws secretsmanager get-secret-value --secret-id picl-idp/ENV/token-key-set \\
    --query SecretString --output text > keys.json)
  npx picl-idp keys prepare --file keys.json
  aws secretsmanager put-secret-value --secret-id picl-idp/ENV/token-key-set --secret-string file://keys.json
  shred -u keys.json
Then replace the keysigners of each region by an instance refresh.`;

export function keysOfEnvironmentsCommand(): Command {
  return keysCommand(initCommand(), renewCommand(), authoritiesCommand())
    .description("Fills an environment's secrets, and rotates the keys that sign, in a key set file.")
    .addHelpText('after', ON_AWS);
}

interface RenewCommandOptions extends RenewOptions, PasswordsOptions {
  readonly passwords: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
}

function renewCommand(): Command {
  return new Command('renew')
    .description(
      'Makes new certificates for ring nodes and the logs, for two years, when one of them ends within half a year.',
    )
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .option('--all', 'also when all hold for longer, but for those made in the last hour', false)
    .addOption(
      new Option('--passwords', "new passwords for the ring's roles, in place of certificates").conflicts('all'),
    )
    .addOption(contactOption())
    .option('--dry-run', 'only print what would be renewed', false)
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
Run it again whenever it was stopped.
Certificates: the authorities stay, and the certificates before stay valid until they end. So machines take up the new ones one by one and without
a restart: ring nodes within half an hour, the others within a day.
Passwords: \`picl-idp cluster init\` then gives the new ones to the ring. Until then, whoever is refused with a new one takes the one before.`,
    )
    .action(async (environment: string | undefined, { passwords, ring, contact, ...options }: RenewCommandOptions) => {
      const { openKeysTarget } = await import('./target.ts');
      const keys = await openKeysTarget({ environment, ring });
      if (passwords) {
        const [{ renewAndPrint }, { openTarget }] = await Promise.all([
          import('./passwords.ts'),
          import('../cluster/target.ts'),
        ]);
        const target = await openTarget({ environment, ring, contact });
        process.exitCode = await renewAndPrint({ keys, ring: target }, options, console);
      } else {
        const { renewCertificates } = await import('./renew.ts');
        process.exitCode = await renewCertificates(keys, options, console);
      }
    });
}

function initCommand(): Command {
  return new Command('init')
    .description("Gives each of an environment's declared secrets its first value, and overwrites none.")
    .argument('<environment>', 'for example prod')
    .option('--dry-run', 'only print what would be made', false)
    .addOption(unreadAssemblyOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      '\nRun it again whenever it was stopped: a secret that has a value keeps it. Exit code 0 when every secret has its value in every region.',
    )
    .action(async (environment: string, options: InitOptions) => {
      const [{ initKeys }, { loadEnvironment }] = await Promise.all([
        import('./init.ts'),
        import('../../regions/environments.ts'),
      ]);
      process.exitCode = await initKeys(loadEnvironment(environment), options, console);
    });
}
