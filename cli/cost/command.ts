/** Defines `picl-idp cost`, which estimates an environment's monthly cost. */

import { Command, InvalidArgumentError, Option } from 'commander';
import { jsonOption } from '../../app/cli/options.ts';
import { populationOption, usersUpTo } from '../project/options.ts';
import type { CostOptions } from './print-cost.ts';

const REQUESTS_PER_SECOND_MAX = 1_000_000;
const USERS_MAX = 1_000_000_000;

export function costCommand(): Command {
  return new Command('cost')
    .description("Estimates an environment's monthly cost from its templates, largest items first. Does not call AWS.")
    .argument('<environment>', 'for example prod')
    .addOption(
      new Option('--users <count>', "price this many users of today's Firefox, for example 50000")
        .argParser(usersUpTo(USERS_MAX))
        .conflicts('requestsPerSecond'),
    )
    .option(
      '--requests-per-second <number>',
      'price this average rate of accounts and token requests, in the mix of 2013, across all regions',
      parseRate,
    )
    .addOption(populationOption())
    .option('--assembly <folder>', "price this cloud assembly instead of synthesizing the project's app")
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
Request sizes are measured. The behavior of users, cross-zone bytes, Aurora I/O and CPU times are estimates.
Each new connection is priced as a full TLS handshake; idleTimeoutSeconds and ecdsaCertificates reduce that cost.
Capacity is checked for the services, the Sync database and a box, but not for the accounts' database.

Exits with code 1 if the templates contain a resource type with no known price, or if the environment is too small for --users.`,
    )
    .action(async (environment: string, options: CostOptions) => {
      // Imported lazily to keep `--help` fast.
      const { printCost } = await import('./print-cost.ts');
      process.exitCode = printCost(environment, options, console);
    });
}

function parseRate(text: string): number {
  const rate = Number(text);
  if (rate > 0 && rate <= REQUESTS_PER_SECOND_MAX) return rate;
  throw new InvalidArgumentError(`got ${text}, allowed: a number above 0 and up to ${REQUESTS_PER_SECOND_MAX}`);
}
