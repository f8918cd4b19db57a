/**
 * Builds a release's contents: the bundled programs of `app/`, the web pages and the systemd units. The output must not
 * depend on the time, path or commit.
 */

import './esbuild-without-thread.ts';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { isSourceName } from '../project/source-files.ts';
import { buildPages } from './pages.ts';

/** Entry points by their name in the release. */
const ENTRY_POINTS = {
  webhead: 'app/services/webhead/main.ts',
  stretcher: 'app/services/webhead/stretcher/main.ts',
  keysigner: 'app/services/keysigner/main.ts',
  dbwriter: 'app/services/dbwriter/main.ts',
  tokenserver: 'app/services/tokenserver/main.ts',
  syncstorage: 'app/services/syncstorage/main.ts',
  'log-router': 'app/services/log-router/main.ts',
  'mail-sink': 'app/mail/sink/main.ts',
  loadtest: 'app/loadtest/main.ts',
  'loadtest-store': 'app/loadtest/store/main.ts',
  box: 'app/box/main.ts',
  'backup-task': 'app/box/backup/task-process/main.ts',
  machine: 'app/host/boot/main.ts',
  'cassandra-node': 'app/cassandra/node/main.ts',
  'picl-idp': 'app/cli/picl-idp.ts',
} as const;

/** Bundled CommonJS packages need `require` to load Node's built-in modules. */
const BANNER =
  "import { createRequire as createRequireOfRelease } from 'node:module'; const require = createRequireOfRelease(import.meta.url);";

/**
 * Writes the contents of a release.
 * @param root the project root.
 * @param folder an empty output directory.
 * @param release the release id, a prefix of the hash of its inputs.
 * @param nodeVersion the Node version that the release runs on.
 */
export function writeReleaseContent({
  root,
  folder,
  release,
  version,
  nodeVersion,
}: {
  root: string;
  folder: string;
  release: string;
  version: string;
  nodeVersion: string;
}): void {
  const releaseInfo = { version, source: 'picl-idp', release };
  buildSync({
    absWorkingDir: root,
    entryPoints: { ...ENTRY_POINTS },
    outdir: folder,
    bundle: true,
    splitting: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    // Identifiers are not minified, to keep function names in stack traces. `keepNames` would cost a sixth of the API's
    // CPU time, because it redefines a closure's name each time the closure is created.
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    alias: { 'node:http': './app/platform/http/node-http.cjs' },
    banner: { js: BANNER },
    define: { RELEASE_CONTENT: JSON.stringify(releaseInfo) },
    entryNames: '[name]',
    chunkNames: 'chunk-[hash]',
    // Chunk hashes depend on paths, so a symlinked node_modules must not be resolved.
    preserveSymlinks: true,
    // Ignore any tsconfig.json on disk.
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    logLevel: 'error',
  });
  buildPages({ root, folder: join(folder, 'pages') });
  cpSync(join(root, 'app/host/units'), join(folder, 'units'), { recursive: true, filter: isSourceName });
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}\n');
  writeFileSync(join(folder, 'release.json'), `${JSON.stringify({ ...releaseInfo, node: nodeVersion }, null, 2)}\n`);
}
