/** Defines `picl-idp init`, which writes a new environment. */

import { Command, Option } from 'commander';
import { jsonOption } from '../../app/cli/options.ts';
import type { InitOptions } from './answers.ts';

/** The options have no parsers or choices, because Commander would stop at the first invalid value. */
export function initCommand(): Command {
  return new Command('init')
    .description('Writes a new environment, in a clone, a project or an empty folder. Changes nothing on AWS.')
    .argument('[name]', 'the same as --name')
    .option('--name <name>', "the environment's name (default: prod)")
    .option('--domain <domain>', 'the services run at accounts.DOMAIN and tokens.DOMAIN')
    .option('--users <count>', 'size everything for this many users (default: the smallest sizes)')
    .option('--population <name>', 'heavy, with two busy desktops each, or mozilla, with mostly one (default: heavy)')
    .option('--size <size>', 'box, one-region or two-regions (default: the cheapest that serves the users)')
    .option(
      '--store <store>',
      'cassandra or mysql; a box uses sqlite (default: cassandra, but the question proposes mysql for one region)',
    )
    .option('--sync', 'include Sync storage (default)')
    .option('--no-sync', 'leave Sync storage out of a clustered environment')
    .option('--regions <regions...>', 'the primary region first; with Cassandra, a third is the witness')
    .option('--mailbox <address>', 'the email address for alarms and budget notifications, which may also sign up')
    .option('--operator-roles <roles...>', 'the IAM roles of operators, which may read secrets (default: your role)')
    .option('--deployer-roles <roles...>', 'other IAM roles that deploy, for example in CI')
    .option('--yes', 'ask no questions, and use the defaults')
    .addOption(jsonOption())
    .optionsGroup('Looked up with your AWS credentials, unless you pass the first three:')
    .option('--account <id>', 'the AWS account')
    .option('--hosted-zone-id <id>', 'the public Route 53 hosted zone that contains the domain')
    .option('--zones <zones...>', 'Availability Zones as NAME=ID, for example us-east-1a=use1-az1')
    .option('--hosted-zone-name <name>', "that hosted zone's name (default: the domain)")
    .option('--trail <trail>', 'create a CloudTrail trail, or use an existing one (default: create)')
    .addOption(new Option('--estimate <json>', "internal: prices an environment with the project's CDK").hideHelp())
    .action(async (name: string | undefined, options: InitOptions & { readonly estimate?: string }) => {
      // Imported lazily to keep `--help` fast.
      if (options.estimate !== undefined) {
        const { estimate } = await import('./estimate.ts');
        const { environment, audience } = JSON.parse(options.estimate);
        return console.log(JSON.stringify(estimate(environment, audience)));
      }
      const { init } = await import('./init.ts');
      await init({ ...options, name: options.name ?? name }, console);
    });
}
