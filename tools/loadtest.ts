/** `npm run loadtest`: generates load on a target and evaluates it against the criteria in regions/criteria.ts. */

import { access, constants, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Command, Option } from 'commander';
import { integerUpTo, parseServiceUrl } from '../app/cli/options.ts';
import { decodeText, parseUserJson } from '../app/platform/settings/user-json.ts';
import { escapeForTerminal } from '../app/platform/terminal/terminal-text.ts';
import { explain } from '../app/platform/text/explain.ts';
import { populationOption, usersUpTo } from '../cli/project/options.ts';
import type { Population } from '../regions/traffic.ts';
import { USERS_AT_FULL_LOAD } from './loadtest/capacity.ts';
import { withRunContext } from './loadtest/context.ts';
import { FAULTS, type PlannedFault } from './loadtest/faults.ts';
import { parseDuration, parseFaults, parseScale } from './loadtest/options.ts';
import { chooseMix, PROFILES, type ProfileName } from './loadtest/profiles.ts';
import { renderReport } from './loadtest/report/render.ts';
import type { LoadTestResult } from './loadtest/result.ts';
import { runLoadTest } from './loadtest/run.ts';
import { chooseTarget } from './loadtest/targets/choose.ts';
import { IS_INSIDE_REHEARSAL, rerunInRehearsal } from './loadtest/targets/rehearsal.ts';
import { resultLines } from './loadtest/terminal.ts';

const EXIT_CODES = { pass: 0, fail: 1, invalid: 2 };

interface Options {
  readonly target?: string;
  readonly store?: string;
  readonly https?: boolean;
  readonly fill?: boolean;
  readonly separateProcesses?: boolean;
  readonly profile: ProfileName;
  readonly for?: number;
  readonly scale?: number;
  readonly users?: number;
  readonly mix: string;
  readonly population?: Population;
  readonly accounts?: number;
  readonly during?: readonly PlannedFault[];
  readonly mailUrl?: string;
  readonly allowRemote: boolean;
  readonly json?: string;
  readonly report?: string;
  readonly compare?: readonly string[];
}

const options = new Command('npm run loadtest --')
  .description('Generates load on a target and evaluates the results against the criteria in regions/criteria.ts.')
  .option('--target <target>', 'box (starts a local server), rehearsal (must be running), an environment, or a URL')
  .addOption(
    new Option('--store <kind>', 'the database of --target box (default: sqlite)').choices(['sqlite', 'mysql']),
  )
  .option('--https', 'send the requests to --target box over TLS')
  .option('--fill', "first give every account of --target box a typical user's Sync data")
  .option('--separate-processes', 'run each service of --target box in its own process')
  .addOption(new Option('--profile <name>', 'the shape of the load').choices(Object.keys(PROFILES)).default('smoke'))
  .option('--for <duration>', "total duration, for example 30s or 5m (default: the profile's duration)", parseDuration)
  .option('--scale <share>', 'fraction of the full load to send (default: depends on the target)', parseScale)
  .addOption(
    new Option('--users <number>', 'send the busiest hour of this many users, instead of --scale')
      .argParser(usersUpTo(20_000_000))
      .conflicts('scale'),
  )
  .option('--mix <name>', 'the traffic: 2013, today, or a JSON file of scenarios per second', '2013')
  .addOption(populationOption())
  .option(
    '--accounts <number>',
    'number of accounts to seed (default: 2 million times the scale)',
    integerUpTo(2_000_000),
  )
  .option('--during <faults>', `faults to inject, for example 2m:lose-zone,6m:cut (${FAULTS.join(', ')})`, parseFaults)
  .option('--mail-url <url>', 'URL of the mail sink, if the target is a URL', parseServiceUrl)
  .option('--allow-remote', 'allow a target URL that is not on loopback; you must own the host', false)
  .option('--json <file>', 'write the result to this file as JSON')
  .option('--report <file>', 'write an HTML report to this file')
  .option(
    '--compare <files...>',
    'earlier --json results to show in the report: one with --target, or up to two without it',
  )
  .addHelpText('after', '\nExit code: 0 pass, 1 a criterion failed, 2 a step was invalid or nothing was judged.')
  .showHelpAfterError('(npm run loadtest -- --help lists the options)')
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_CODES.invalid))
  .parse()
  .opts<Options>();

const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => interruption.abort());
// A closed terminal or pipe must not prevent the cleanup.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
/**
 * For `--target rehearsal`, this command re-executes itself inside the local emulation of AWS. Signals do not reach
 * that inner process, so the outer process interrupts it by closing its stdin.
 */
if (IS_INSIDE_REHEARSAL) process.stdin.resume().once('end', () => interruption.abort());

process.exitCode = await main(options).catch((error: unknown) => {
  for (const line of `loadtest: ${explain(error)}`.split('\n')) console.error(escapeForTerminal(line));
  return EXIT_CODES.invalid;
});
// Flush stdout and exit explicitly, because an interrupted run may have left pending calls.
process.stdout.write('', () => process.exit());

async function main(options: Options): Promise<number> {
  const { target, json, report, compare = [] } = options;
  await checkOptions(options);
  const earlierResults = await Promise.all(compare.map(readResult));
  const writeReport = async (results: readonly LoadTestResult[]) => {
    if (report !== undefined) await writeFile(report, renderReport(results));
  };
  if (target === undefined) return writeReport(earlierResults).then(() => EXIT_CODES.pass);
  if (target === 'rehearsal' && !IS_INSIDE_REHEARSAL) return rerunInRehearsal(interruption.signal);
  const resolvedTarget = await chooseTarget(target, options);
  const { mix, mixName } = await chooseMix(options.mix, options.population);
  if (options.users !== undefined && mixName === undefined) throw new Error('--users needs --mix 2013 or --mix today');
  const scale = options.users === undefined ? options.scale : options.users / USERS_AT_FULL_LOAD;
  const runOptions = { ...options, mix, mixName, scale, seconds: options.for, faults: options.during ?? [] };
  const { result, isClean } = await withRunContext(interruption.signal, (context) =>
    runLoadTest(resolvedTarget, runOptions, context),
  );
  console.log(`\n${resultLines(result).join('\n')}`);
  if (json !== undefined) await writeFile(json, `${JSON.stringify(result)}\n`);
  await writeReport([...earlierResults, result]);
  return result.verdict === 'pass' && !isClean ? EXIT_CODES.invalid : EXIT_CODES[result.verdict];
}

async function checkOptions({ target, json, report, compare = [] }: Options): Promise<void> {
  if (target === undefined && compare.length === 0)
    throw new Error('--target is missing, allowed: box, rehearsal, an environment or a URL');
  if (compare.length > 0 && report === undefined) throw new Error('--compare needs --report');
  if (target === undefined && json !== undefined) throw new Error('--json needs --target');
  const maxCompareFiles = target === undefined ? 2 : 1;
  if (compare.length > maxCompareFiles)
    throw new Error(`--compare: got ${compare.length} files, allowed: ${maxCompareFiles}`);
  // Check the output files first, so that the result of a long run is not lost.
  for (const [option, file] of Object.entries({ json, report }))
    if (file !== undefined) await checkWritable(option, file);
}

async function checkWritable(option: string, file: string): Promise<void> {
  try {
    const stats = await stat(file).catch(() => undefined);
    if (stats?.isDirectory()) throw new Error('it is a folder');
    await access(stats === undefined ? dirname(file) : file, constants.W_OK);
  } catch (cause) {
    throw new Error(`--${option}: ${file} cannot be written`, { cause });
  }
}

async function readResult(file: string): Promise<LoadTestResult> {
  try {
    const result = parseUserJson(decodeText(await readFile(file))) as LoadTestResult | null;
    if (result?.format !== 1) throw new Error('it has no "format": 1');
    // A trial render detects missing fields now, instead of after the run.
    renderReport([result]);
    return result;
  } catch (cause) {
    throw new Error(`--compare: ${file} is not a result that --json wrote`, { cause });
  }
}
