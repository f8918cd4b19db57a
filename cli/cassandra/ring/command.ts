/** Defines the `picl-idp ring` commands, which maintain a running Cassandra cluster. */

import { Command, InvalidArgumentError, Option } from 'commander';
import { jsonOption } from '../../../app/cli/options.ts';
import { contactOption, ringOption } from '../../project/options.ts';
import type { CqlOptions } from './cql/command.ts';
import type { Terminal } from './operation.ts';
import type { RepairOptions } from './repair/command.ts';
import type { StatusOptions } from './status/command.ts';

export function ringCommand(): Command {
  return new Command('ring')
    .description('Maintains the Cassandra cluster: restarts, repairs, replaces, adds, restores and upgrades nodes.')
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
    .description('Shows the status of every Cassandra node. Exits with 1 if a node needs attention.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(jsonOption())
    .action(async (environment: string | undefined, options: StatusOptions) => {
      const { printStatus } = await import('./status/command.ts');
      process.exitCode = await printStatus(environment, options, console);
    });
}

function rollCommand(): Command {
  return operationCommand('roll', async () => (await import('./roll/command.ts')).rollAndPrint)
    .description('Does a rolling restart of the Cassandra nodes that have pending changes.')
    .option('--node <name>', 'restart only this node, even without pending changes')
    .option('--all', 'also restart nodes without pending changes', false)
    .option('--started-before <time>', 'also restart nodes that started before this time', parseTime);
}

function repairCommand(): Command {
  return new Command('repair')
    .description('Runs a full Cassandra repair. The service stays available.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(contactOption())
    .option('--node <name>', 'repair only the ranges that this node replicates')
    .option(
      '--begun <time>',
      'resume a repair that started at this time, skipping what was repaired manually since',
      parseTime,
    )
    .addOption(jsonOption())
    .addHelpText(
      'after',
      '\nScheduled repairs run every three days. Run this command after a node was down for more than three hours.',
    )
    .action(async (environment: string | undefined, options: RepairOptions) => {
      const { repairAndPrint } = await import('./repair/command.ts');
      await repairAndPrint(environment, options, console);
    });
}

function replaceCommand(): Command {
  return operationCommand('replace', async () => (await import('./replace/command.ts')).replaceAndPrint)
    .description('Rebuilds a Cassandra node whose volume is lost or corrupt, by streaming from its peers.')
    .requiredOption('--node <name>', 'for example ring-2')
    .option('--new-volume', "first replace the node's volume with an empty one", false);
}

function addCommand(): Command {
  return operationCommand('add', async () => (await import('./add/command.ts')).addAndPrint)
    .description('Adds planned nodes to a cluster that has data: single nodes, a witness or a region.')
    .addHelpText('after', 'Declare the nodes in regions/ and deploy them first.');
}

function removeCommand(): Command {
  return operationCommand('remove', async () => (await import('./remove/command.ts')).removeAndPrint)
    .description('Permanently removes a node that shares its rack, a witness, or a lost region.')
    .option('--node <name>', 'the node to remove, up or down, for example ring-7')
    .addOption(new Option('--region <name>', 'a fenced region whose volumes are lost').conflicts('node'));
}

function restoreCommand(): Command {
  return operationCommand('restore', async () => (await import('./restore/command.ts')).restoreAndPrint)
    .description('Restores one node or the entire cluster from a backup. Without --node or --all, lists the backups.')
    .option('--backup <time>', 'the backup time as listed, or its date, such as 2026-12-24')
    .option('--node <name>', 'restore this node into the running cluster, without data loss')
    .addOption(
      new Option('--all', 'restore all nodes, losing writes since the backup').default(false).conflicts('node'),
    )
    .option('--though-unrecorded', 'with --all: continue even if the journal is incomplete', false);
}

function upgradeCommand(): Command {
  return operationCommand('upgrade', async () => (await import('./upgrade/command.ts')).upgradeAndPrint).description(
    'Upgrades the cluster to a new major version of Cassandra. Deploy the new images first.',
  );
}

/**
 * Defines a command that requires confirmation.
 * @param load imports the implementation lazily, so that `--help` stays fast.
 */
function operationCommand<Options>(
  name: string,
  load: () => Promise<(environment: string | undefined, options: Options, context: Terminal) => Promise<void>>,
): Command {
  return new Command(name)
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(contactOption())
    .option('--yes', 'skip the confirmation prompt', false)
    .option('--dry-run', 'only print what would happen', false)
    .addOption(jsonOption())
    .addHelpText('after', '\nYou can interrupt this command at any time. Run it again, from any host, to resume.')
    .action(async (environment: string | undefined, options: Options) => {
      const [runCommand, { promptOnTerminal }] = await Promise.all([load(), import('../../project/this-process.ts')]);
      await runCommand(environment, options, { output: console, prompt: promptOnTerminal });
    });
}

function cqlCommand(): Command {
  return new Command('cql')
    .description('Runs CQL as the operator role: interactively, from a pipe, or from --execute.')
    .argument('[environment]', 'for example prod')
    .addOption(ringOption())
    .addOption(contactOption())
    .option(
      '--execute <statement>',
      'run this statement; pipe statements with passwords instead, to keep them out of the shell history',
    )
    .addOption(jsonOption())
    .addHelpText('after', '\nEnd each statement with a semicolon. No history file is written.')
    .action(async (environment: string | undefined, options: CqlOptions) => {
      const { runCql } = await import('./cql/command.ts');
      process.exitCode = await runCql(environment, options, { input: process.stdin, output: console });
    });
}

function parseTime(text: string): number {
  const time = Date.parse(text);
  if (/^\d{4}-\d\d-\d\dT/.test(text) && !Number.isNaN(time)) return time;
  throw new InvalidArgumentError('allowed: a time such as 2026-12-24T18:00:00Z.');
}
