/**
 * `npm start` and `picl-idp start`: builds a release if necessary, then runs it as a box (all services on a single
 * host).
 */

import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

// Check the Node version here too, in case this file is run without npm.
createRequire(import.meta.url)('./node-version.cjs');

/** `EX_CONFIG`, which the box also uses for errors that a restart cannot fix. */
const EXIT_CONFIG = 78;
const root = dirname(dirname(fileURLToPath(import.meta.url)));
const args = process.argv.slice(2);
const database = await provideDatabase();
const { buildForStart } = await import('./release/start-release.ts');
const { launchBox } = await import('../app/box/launch.ts');
const { folder, cache } = buildOrExit();
if (database !== undefined && args.length > 0) args.push(database.option, database.path);
launchBox(folder, args, {
  ...(database !== undefined && args.length === 0 ? { [database.variable]: database.path } : {}),
  // All processes share one compile cache, which speeds up later starts.
  NODE_COMPILE_CACHE: join(cache, 'node'),
});

/** Finds or downloads a local database server that is requested without its path. The box validates all other options. */
async function provideDatabase(): Promise<Record<'option' | 'variable' | 'path', string> | undefined> {
  const { values } = parseArgs({
    args,
    strict: false,
    options: { store: { type: 'string' }, help: { type: 'boolean', short: 'h' } },
  });
  const given = (option: string, variable: string) => (args.length === 0 ? process.env[variable] : values[option]);
  const store = values.help === true ? undefined : given('store', 'BOX_STORE');
  if (store === 'cassandra' && !given('cassandra-jars', 'BOX_CASSANDRA_JARS'))
    return { option: '--cassandra-jars', variable: 'BOX_CASSANDRA_JARS', path: await fetchJars() };
  const isProduction = String(given('production', 'BOX_PRODUCTION')) === 'true';
  if (store !== 'mysql' || isProduction || given('mysql', 'BOX_MYSQL_FILE') || given('mysqld', 'BOX_MYSQLD'))
    return undefined;
  const { findMysqld } = await import('./mysql/mysqld.ts');
  return { option: '--mysqld', variable: 'BOX_MYSQLD', path: await findMysqld({ root }).catch(exitWithError) };
}

function buildOrExit(): ReturnType<typeof buildForStart> {
  try {
    return buildForStart(root);
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'NoWritableFolder') throw error;
    process.stderr.write(`${error.message}\n`);
    process.exit(EXIT_CONFIG);
  }
}

/** Downloads the Cassandra jars. Exits if this host cannot run Cassandra. */
async function fetchJars(): Promise<string> {
  const { fetchCassandra, hasCassandra, missingForCassandra } = await import('./cassandra/jars.ts');
  const missing = missingForCassandra({ root });
  if (missing.length > 0) {
    process.stderr.write(`--store cassandra has missing prerequisites: ${missing.join('; ')}\n`);
    process.exit(1);
  }
  if (!hasCassandra({ root })) process.stderr.write('Downloading Cassandra with Maven (66 MB, first run only) ...\n');
  return fetchCassandra({ root }).catch(exitWithError);
}

function exitWithError(error: unknown): never {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
}
