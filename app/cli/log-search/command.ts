/** The `picl-idp logs` commands that search log files on the local host. */

import { join } from 'node:path';
import { Command } from 'commander';
import { BOX_LOGS_FOLDER } from '../../platform/log/log-segments.ts';
import { defaultDataFolder } from '../options.ts';
import { addLinesOptions, countOption, type FindOptions, type LinesOptions, maxOption } from './options.ts';
import type { LineSource } from './source.ts';

export interface FilesOptions {
  /** The data folder of a box (the single-host deployment). */
  readonly data: string;
  /** Log directory to search instead of the box's. */
  readonly files?: string;
}

/** The variant of `logs` that ships in a release, without support for AWS environments. */
export function logsCommand(): Command {
  return buildLogsCommand({
    find: findCommand().action((options: FindOptions & FilesOptions) => runFind(options, () => openFiles(options))),
    tail: tailCommand().action((options: LinesOptions & FilesOptions) => runTail(options, () => openFiles(options))),
  });
}

/** @param extraCommands subcommands to list before `find` and `tail` in the help */
export function buildLogsCommand(
  { find, tail }: { find: Command; tail: Command },
  ...extraCommands: readonly Command[]
): Command {
  const logs = new Command('logs').description('Searches and follows the service logs.');
  for (const command of [...extraCommands, find, tail]) logs.addCommand(command);
  return logs;
}

export function findCommand(): Command {
  const find = new Command('find').description('Prints matching log lines, newest last.');
  return addFilesOptions(addLinesOptions(find, '1d').addOption(countOption()).addOption(maxOption()));
}

export function tailCommand(): Command {
  const tail = new Command('tail').description('Prints new log lines until Ctrl-C.');
  return addFilesOptions(addLinesOptions(tail, '1m'));
}

function addFilesOptions(command: Command): Command {
  return command
    .option('--data <folder>', 'data folder of a box on this host', defaultDataFolder())
    .option('--files <folder>', 'log directory, for example /var/log/picl-idp on an EC2 instance');
}

export async function openFiles({ data, files = join(data, BOX_LOGS_FOLDER) }: FilesOptions): Promise<LineSource> {
  const { openLineFiles } = await import('./line-files.ts');
  return openLineFiles(files);
}

export async function runFind(options: FindOptions, open: () => Promise<LineSource>): Promise<void> {
  const { printSearchResults } = await import('./print.ts');
  const source = await open();
  try {
    await printSearchResults(source, options, console);
  } finally {
    await source.close();
  }
}

/** Follows the logs until Ctrl-C, or until stdout is closed. */
export async function runTail(options: LinesOptions, open: () => Promise<LineSource>): Promise<void> {
  const { printTail } = await import('./print.ts');
  const source = await open();
  const controller = new AbortController();
  const abort = () => controller.abort();
  process.once('SIGINT', abort).once('SIGTERM', abort);
  process.stdout.once('error', abort);
  try {
    await printTail(source, options, { output: console, signal: controller.signal });
  } catch (error) {
    // Ctrl-C also terminates the SSM session that carries the logs, so errors after it are expected.
    if (!controller.signal.aborted) throw error;
  } finally {
    process.off('SIGINT', abort).off('SIGTERM', abort);
    process.stdout.off('error', abort);
    await source.close();
  }
}
