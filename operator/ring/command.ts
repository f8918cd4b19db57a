/** `picl-idp ring`: a ring that stands, for the years after `cluster init`. */

import { Command, InvalidArgumentError, Option } from 'commander';
import { jsonOption } from '../../app/operator/options.ts';
import { contactOption, ringOption } from '../options.ts';
import type { CqlOptions } from './cql/command.ts';
import type { Terminal } from './operation.ts';
import type { RepairOptions } from './repair/command.ts';
import type { StatusOptions } from './status/command.ts';

export function ringCommand(): Command {
  return new Command('ring')
    .description('Looks after a ring that stands: restarts, repairs, replaces, grows, restores and upgrades it.')
    .addCommand(statusCommand())
    .addCommand(rollCommand())
    .addCommand(repairCommand())
    .addCommand(replaceCommand())
    .addCommand(addCommand())
    .addCommand(removeCommand())
    .addCommand(restoreCommand())
    .addCommand(upgradeCommand())
    .addCommand(cqlCommand());
}

function statusCommand(): Command {
  return new Command('status')
    .description('Shows every ring node and what it needs, on one page. Exit code 1 when one needs something.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(jsonOption())
    .action(async (environment: string | undefined, options: StatusOptions) => {
      const { printStatus } = await import('./status/command.ts');
      process.exitCode = await printStatus(environment, options, console);
    });
}

function rollCommand(): Command {
  return workCommand('roll', async () => (await import('./roll/command.ts')).rollAndPrint)
    .description('Restarts the ring nodes that wait for it, one after the other, while clients go on.')
    .option('--node <name>', 'only this one, whether it waits for a restart or not')
    .option('--all', 'also nodes that wait for nothing', false)
    .option('--started-before <time>', 'also nodes that wait for nothing, if they started before this time', readTime);
}

function repairCommand(): Command {
  return new Command('repair')
    .description('Compares all replicas of all rows, and gives each what it misses, while clients go on.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(contactOption())
    .option('--node <name>', 'only the rows that this one has, all of them')
    .option(
      '--begun <time>',
      'go on with a repair that began then: what was repaired by hand since is left out',
      readTime,
    )
    .addOption(jsonOption())
    .addHelpText(
      'after',
      '\nRing nodes repair their rows every three days without it. Run it for a node that was away for more than three hours.',
    )
    .action(async (environment: string | undefined, options: RepairOptions) => {
      const { repairAndPrint } = await import('./repair/command.ts');
      await repairAndPrint(environment, options, console);
    });
}

function replaceCommand(): Command {
  return workCommand('replace', async () => (await import('./replace/command.ts')).replaceAndPrint)
    .description('Gives a ring node whose volume is lost or unreadable all its rows again, from the other nodes.')
    .requiredOption('--node <name>', 'for example ring-2')
    .option('--new-volume', 'gives it an empty volume first, in place of one that is lost or unreadable', false);
}

function addCommand(): Command {
  return workCommand('add', async () => (await import('./add/command.ts')).addAndPrint)
    .description('Brings planned nodes into a ring that has accounts: nodes of a region, a witness, or a whole region.')
    .addHelpText('after', 'Plan the nodes in regions/ and deploy them first.');
}

function removeCommand(): Command {
  return workCommand('remove', async () => (await import('./remove/command.ts')).removeAndPrint)
    .description('Has nodes leave the ring for good: one of several in its rack, a witness, or a region that is lost.')
    .option('--node <name>', 'alive or dead, for example ring-7')
    .addOption(new Option('--region <name>', 'one that is fenced, and whose volumes are lost').conflicts('node'));
}

function restoreCommand(): Command {
  return workCommand('restore', async () => (await import('./restore/command.ts')).restoreAndPrint)
    .description('Puts one node or the whole ring back to a backup. Without --node and --all it lists the backups.')
    .option('--backup <time>', 'as it is listed, or its day: 2026-12-24')
    .option('--node <name>', 'this one, in a ring that goes on: nothing is lost')
    .addOption(new Option('--all', 'the whole ring: what was written since is lost').default(false).conflicts('node'))
    .option('--though-unrecorded', 'with --all: also when the journal lacks some of what was ended since', false);
}

function upgradeCommand(): Command {
  return workCommand('upgrade', async () => (await import('./upgrade/command.ts')).upgradeAndPrint).description(
    'Brings the ring to a new major version of Cassandra, once its images are deployed.',
  );
}

/** A command that says what it will do, and asks. @param load is called when it runs, so that `--help` stays fast. */
function workCommand<Options>(
  name: string,
  load: () => Promise<(environment: string | undefined, options: Options, context: Terminal) => Promise<void>>,
): Command {
  return new Command(name)
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(contactOption())
    .option('--yes', 'do not ask', false)
    .option('--dry-run', 'only print what would happen', false)
    .addOption(jsonOption())
    .addHelpText('after', '\nStop it at any moment and run it again, also from another machine: it goes on from there.')
    .action(async (environment: string | undefined, options: Options) => {
      const [work, { askOnTerminal }] = await Promise.all([load(), import('../this-process.ts')]);
      await work(environment, options, { output: console, ask: askOnTerminal });
    });
}

function cqlCommand(): Command {
  return new Command('cql')
    .description('Runs CQL as the role operator: what is typed, what comes through a pipe, or one statement.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(contactOption())
    .option(
      '--execute <statement>',
      'only this; the shell keeps it in its history, so let passwords come through a pipe',
    )
    .addOption(jsonOption())
    .addHelpText('after', '\nA statement ends with a semicolon. Nothing that is typed is written to a file.')
    .action(async (environment: string | undefined, options: CqlOptions) => {
      const { runCql } = await import('./cql/command.ts');
      process.exitCode = await runCql(environment, options, { input: process.stdin, output: console });
    });
}

function readTime(text: string): number {
  const time = Date.parse(text);
  if (/^\d{4}-\d\d-\d\dT/.test(text) && !Number.isNaN(time)) return time;
  throw new InvalidArgumentError('allowed: a time such as 2026-12-24T18:00:00Z.');
}
