/** Bundles the web pages' scripts, stylesheet and password list, with content hashes in their file names. */

import './esbuild-without-thread.ts';
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { type BuildOptions, buildSync } from 'esbuild';

/** The forms reject shorter passwords anyway. */
const PASSWORD_CHARACTERS_MIN = 8;

const BROWSER_OPTIONS: BuildOptions = {
  bundle: true,
  platform: 'browser',
  target: ['firefox115', 'chrome115', 'safari16'],
  format: 'esm',
  minify: true,
  legalComments: 'none',
  // For reproducible output, ignore symlink targets and any external tsconfig.json.
  preserveSymlinks: true,
  tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  logLevel: 'error',
};

/** Writes the files and a `manifest.json` with their names into `folder`. */
export function buildPages({ root, folder }: { root: string; folder: string }): void {
  mkdirSync(folder, { recursive: true });
  const { metafile } = buildSync({
    ...BROWSER_OPTIONS,
    absWorkingDir: root,
    entryPoints: {
      script: 'app/services/webhead/pages/browser/main.ts',
      pairing: 'app/services/webhead/pages/browser/pairing/main.ts',
      'history-script': 'app/services/webhead/pages/browser/password-history/main.ts',
      style: 'app/services/webhead/pages/browser/style.css',
      'history-style': 'app/services/webhead/pages/browser/password-history/style.css',
    },
    outdir: folder,
    entryNames: '[name]-[hash]',
    metafile: true,
  });
  // The box puts these two into the admin page, so their names need no hash.
  buildSync({
    ...BROWSER_OPTIONS,
    absWorkingDir: root,
    entryPoints: ['app/box/admin/browser/main.ts', 'app/box/admin/browser/style.css'],
    outdir: folder,
    entryNames: 'admin',
  });
  const names = Object.keys(metafile.outputs).map((path) => basename(path));
  const builtName = (entry: string) => names.find((name) => name.startsWith(`${entry}-`));
  const list = readCommonPasswords(root);
  const passwords = `common-passwords-${hash('sha256', list).slice(0, 8)}.txt`;
  writeFileSync(join(folder, passwords), list);
  const manifest = {
    script: builtName('script'),
    pairingScript: builtName('pairing'),
    historyScript: builtName('history-script'),
    style: builtName('style'),
    historyStyle: builtName('history-style'),
    passwords,
  };
  writeFileSync(join(folder, 'manifest.json'), `${JSON.stringify(manifest)}\n`);
}

/** Returns one lowercase password per line, sorted for better compression. */
function readCommonPasswords(root: string): string {
  const file = createRequire(join(root, 'package.json')).resolve('@zxcvbn-ts/language-common/src/passwords.json');
  const passwords: string[] = JSON.parse(readFileSync(file, 'utf8'));
  return passwords
    .filter(({ length }) => length >= PASSWORD_CHARACTERS_MIN)
    .sort()
    .join('\n')
    .toLowerCase();
}
