/**
 * Defines `picl-idp logs` as it runs from a source checkout. In addition to reading log files, this version initializes
 * and queries an environment's OpenSearch domain.
 */

import { Argument, Command, Option } from 'commander';
import {
  buildLogsCommand,
  type FilesOptions,
  findCommand,
  openFiles,
  runFind,
  runTail,
  tailCommand,
} from '../../app/cli/log-search/command.ts';
import type { FindOptions, LinesOptions } from '../../app/cli/log-search/options.ts';
import type { LineSource } from '../../app/cli/log-search/source.ts';
import { jsonOption, parseOrigin } from '../../app/cli/options.ts';
import type { SearchConnection } from './connection.ts';
import type { InitOptions } from './init.ts';
import { METHODS, parseJsonOption, type SearchRequest, sendAndPrint } from './raw-request.ts';

interface SourceOptions extends FilesOptions {
  readonly url?: string;
}

/** The command to run on an instance, where the release's CLI is not on the PATH. */
const INSTANCE_COMMAND =
  'sudo /opt/picl-idp/node/bin/node /opt/picl-idp/release/picl-idp.js logs find --files /var/log/picl-idp';
const SOURCE_HELP = '\nWithout an environment, it reads the log files of a box on this host.';

export function environmentLogsCommand(): Command {
  const find = withSourceOptions(findCommand()).action(
    (environment: string | undefined, options: FindOptions & SourceOptions) =>
      runFind(options, () => openLogSource(environment, options)),
  );
  const tail = withSourceOptions(tailCommand()).action(
    (environment: string | undefined, options: LinesOptions & SourceOptions) =>
      runTail(options, () => openLogSource(environment, options)),
  );
  return buildLogsCommand({ find, tail }, initCommand(), searchCommand());
}

function withSourceOptions(command: Command): Command {
  return command
    .argument('[environment]', 'the environment to query, for example prod')
    .addOption(urlOption())
    .addHelpText('after', SOURCE_HELP);
}

function urlOption(): Option {
  return new Option(
    '--url <url>',
    'connect directly to this OpenSearch URL, without an SSM session or request signing',
  ).argParser(parseOrigin);
}

function initCommand(): Command {
  return new Command('init')
    .description(
      "Sets up an environment's OpenSearch domain: index template, retention policy, saved searches and dashboard.",
    )
    .argument('<environment>', 'for example prod')
    .addOption(urlOption())
    .addOption(jsonOption())
    .addHelpText(
      'after',
      '\nRun it after each release; it is idempotent. Log routers index nothing until it has run once.',
    )
    .action(async (name: string, options: InitOptions) => {
      const [{ initializeAndPrint }, { loadEnvironment }] = await Promise.all([
        import('./init.ts'),
        import('../project/environments.ts'),
      ]);
      await initializeAndPrint(loadEnvironment(name), options, console);
    });
}

function searchCommand(): Command {
  return new Command('search')
    .description("Sends a signed request to an environment's OpenSearch domain and prints the response.")
    .argument('<environment>', 'for example prod')
    .addArgument(new Argument('<method>', 'HTTP method').choices(METHODS))
    .argument('<path>', 'for example _cat/indices')
    .option('--body <json>', 'request body', parseJsonOption)
    .addOption(urlOption())
    .action(
      async (
        environment: string,
        method: SearchRequest['method'],
        path: string,
        { url, body }: { readonly url?: string; readonly body?: unknown },
      ) => sendAndPrint(await connectToOpenSearch(environment, url), { method, path, body }, console),
    );
}

async function openLogSource(name: string | undefined, options: SourceOptions): Promise<LineSource> {
  const { url } = options;
  if (name === undefined && url === undefined) return openFiles(options);
  const { createOpenSearchLineSource } = await import('./search-lines.ts');
  return createOpenSearchLineSource(await connectToOpenSearch(name ?? '', url));
}

async function connectToOpenSearch(name: string, url: string | undefined): Promise<SearchConnection> {
  const [{ connectTo, connectToEnvironment }, { loadEnvironment }] = await Promise.all([
    import('./connection.ts'),
    import('../project/environments.ts'),
  ]);
  if (url !== undefined) return connectTo(url);
  const environment = loadEnvironment(name);
  if (environment.kind === 'cluster') return connectToEnvironment(environment);
  throw new Error(
    `${environment.name} is a single instance without OpenSearch: open an SSM session on it and run ${INSTANCE_COMMAND}`,
  );
}
