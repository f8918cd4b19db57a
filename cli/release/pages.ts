/** Bundles the web pages' script and stylesheet, with content hashes in their file names. */

import '../esbuild-without-thread.ts';
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { buildSync } from 'esbuild';

/** Writes the script, the stylesheet and a `manifest.json` with their names into `folder`. */
export function buildPages({ root, folder }: { root: string; folder: string }): void {
  mkdirSync(folder, { recursive: true });
  const { metafile } = buildSync({
    absWorkingDir: root,
    entryPoints: {
      script: 'app/services/webhead/pages/browser/main.ts',
      style: 'app/services/webhead/pages/browser/style.css',
    },
    outdir: folder,
    bundle: true,
    platform: 'browser',
    target: ['firefox115', 'chrome115', 'safari16'],
    format: 'esm',
    minify: true,
    legalComments: 'none',
    entryNames: '[name]-[hash]',
    // For reproducible output, ignore symlink targets and any external tsconfig.json.
    preserveSymlinks: true,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    metafile: true,
    logLevel: 'error',
  });
  const names = Object.keys(metafile.outputs).map((path) => basename(path));
  const script = names.find((name) => name.endsWith('.js'));
  const style = names.find((name) => name.endsWith('.css'));
  writeFileSync(join(folder, 'manifest.json'), `${JSON.stringify({ script, style })}\n`);
}
