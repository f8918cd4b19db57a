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
const startedAt = Date.now() - Math.round(performance.now());

/** `EX_CONFIG`, which the box also uses for errors that a restart cannot fix. */
const EXIT_CONFIG = 78;
const root = dirname(dirname(fileURLToPath(import.meta.url)));
const args = process.argv.slice(2);
const jarsFolder = lacksJars() ? await fetchJars() : undefined;
const { buildForStart } = await import('./release/start-release.ts');
const { folder, cache } = buildOrExit();
// `execve` replaces this process with the box's main process. That frees the build's memory, and signals reach the box
// directly.
const nodeArgs = ['--disable-warning=ExperimentalWarning', join(folder, 'box.js'), ...args];
if (jarsFolder !== undefined && args.length > 0) nodeArgs.push('--cassandra-jars', jarsFolder);
process.execve?.(process.execPath, [process.execPath, ...nodeArgs], {
  ...process.env,
  ...(jarsFolder !== undefined && args.length === 0 ? { BOX_CASSANDRA_JARS: jarsFolder } : {}),
  BOX_STARTED_AT: String(startedAt),
  // All processes share one compile cache, which speeds up later starts.
  NODE_COMPILE_CACHE: join(cache, 'node'),
});

/** Whether Cassandra is requested without a path to its jars. The box validates all other options. */
function lacksJars(): boolean {
  if (args.length === 0) return process.env['BOX_STORE'] === 'cassandra' && !process.env['BOX_CASSANDRA_JARS'];
  const { values } = parseArgs({
    args,
    strict: false,
    options: { store: { type: 'string' }, 'cassandra-jars': { type: 'string' }, help: { type: 'boolean', short: 'h' } },
  });
  return values.store === 'cassandra' && values['cassandra-jars'] === undefined && values.help !== true;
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
  try {
    return await fetchCassandra({ root });
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  }
}
