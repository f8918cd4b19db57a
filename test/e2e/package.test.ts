/** Tests the npm package's contents and dependencies. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { expect, test } from '@jest/globals';
import { sourceFilesBelow } from '../../cli/project/source-files.ts';
import { hashReleaseInputs } from '../../cli/release/inputs.ts';
import { tempDir } from '../support/temp-dir.ts';

const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'));
const manifest = readJson('package.json');

/** Matches static imports, except type-only ones. */
const STATIC_IMPORT = /^(?:import|export)(?! type\b)(?:[^;'"]*?\bfrom)? '([^']+)';/gm;
const DYNAMIC_IMPORT = /\bimport\('([^']+)'\)/g;
/** These need the CDK, an optional peer. Their callers load them lazily, and only in a project. */
const CHECKOUT_ONLY = [
  'cli/account-setup/write-policies.ts',
  'cli/backups/template.ts',
  'cli/deploy/main.ts',
  'cli/guard-command/update-snapshots.ts',
  'cli/images/current-images.ts',
  'cli/init/estimate.ts',
  ...['destroy', 'guard-command', 'review', 'synth'].map((name) => `cli/${name}/main.ts`),
];

/** Returns the files and non-builtin packages that the given files import transitively. */
function loadedFrom(files: readonly string[], ...patterns: readonly RegExp[]) {
  const reached = new Set(files);
  const packages = new Set<string>();
  for (const file of reached) {
    if (patterns.includes(DYNAMIC_IMPORT) && CHECKOUT_ONLY.includes(file)) continue;
    const text = readFileSync(file, 'utf8');
    for (const [, name = ''] of patterns.flatMap((pattern) => [...text.matchAll(pattern)])) {
      if (name.startsWith('.')) reached.add(normalize(join(dirname(file), name)));
      else if (!name.startsWith('node:')) packages.add(/^(?:@[^/]+\/)?[^/]+/.exec(name)?.[0] ?? name);
    }
  }
  return { files: [...reached], packages: [...packages] };
}

test('--help loads no package except commander', () => {
  const { files, packages } = loadedFrom(['cli/picl-idp.ts'], STATIC_IMPORT);
  expect(files).toContain('app/cli/firefox/command.ts');
  expect(packages).toEqual(['commander']);
});

test('picl-idp/cdk imports only the settings of the box, and no package that a server needs', () => {
  const { files, packages } = loadedFrom(['lib/cdk/index.ts'], STATIC_IMPORT, DYNAMIC_IMPORT);
  expect(packages.sort()).toEqual(['aws-cdk-lib', 'constructs', 'zod']);
  // Node 20 has neither.
  expect(files.filter((file) => /'node:sqlite'|\.groupBy\(/.test(readFileSync(file, 'utf8')))).toEqual([]);
});

test('--help says what this is, and lists the commands in groups, one line each and the single host first', () => {
  const help = execFileSync(process.execPath, ['--no-warnings', 'cli/picl-idp.ts', '--help'], { encoding: 'utf8' });
  expect(help).toContain('Firefox Sync server');
  expect(help).toMatch(/display help for command\n\nRun a server on this host:\n {2}start /);
  expect(help).not.toContain('Commands:');
  const continuationLines = help.split('\n').filter((line) => line.startsWith('   '));
  expect(continuationLines).toEqual([]);
});

test("a release's command lists the same subcommands as a checkout's", () => {
  const commandsOf = (program: string) =>
    execFileSync(process.execPath, ['--no-warnings', program, '--help'], { encoding: 'utf8' })
      .match(/^ {2}[a-z][\w-]+/gm)
      ?.sort();
  expect(commandsOf('app/cli/picl-idp.ts')).toEqual(commandsOf('cli/picl-idp.ts'));
});

test('the package includes every file and dependency that it imports', () => {
  const programs = [
    ...sourceFilesBelow('.', 'app').filter((file) => file.endsWith('.ts')),
    'cli/picl-idp.ts',
    'cli/start.ts',
  ];
  const { files, packages } = loadedFrom([...programs, manifest.main], STATIC_IMPORT, DYNAMIC_IMPORT);
  expect(files).toContain('cli/cassandra/jars.ts');
  const folders = new Set(files.map((file) => file.split('/')[0]));
  // The executable, the construct library, the docs and two workflows are shipped but never imported.
  const workflows = ['.github/workflows/drift.yml', '.github/workflows/review-comment.yml'];
  expect([...folders, ...workflows, 'CHANGELOG.md', 'bin', 'cdk-dist', 'docs'].sort()).toEqual(manifest.files);
  expect(packages).toContain('esbuild');
  expect(packages.filter((name) => !(name in manifest.dependencies))).toEqual([]);
});

test('client-dist is current (if not, run npm run client)', () => {
  const folder = tempDir();
  const contents = (root: string) =>
    Object.fromEntries(sourceFilesBelow(root, '.').map((file) => [file, readFileSync(join(root, file), 'utf8')]));
  execFileSync('node_modules/.bin/tsc', ['--project', 'tsconfig.client.json', '--outDir', folder]);
  expect(contents('client-dist')).toEqual(contents(folder));
});

test("an installed package's release hash depends on its installed dependencies", () => {
  const folder = tempDir();
  const write = (path: string, value: object) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), JSON.stringify(value));
  };
  const root = join(folder, 'node_modules/picl-idp');
  for (const file of ['app/main.ts', 'cli/release/pages.ts', 'cli/release/bundle.ts'])
    write(`node_modules/picl-idp/${file}`, {});
  write('node_modules/picl-idp/package.json', { name: 'picl-idp', version: '1.0.0', dependencies: { near: '1' } });
  write('node_modules/near/package.json', { name: 'near', version: '1.0.0', dependencies: { far: '1' } });
  const withFar = (version: string) => {
    write('node_modules/far/package.json', { name: 'far', version, dependencies: { near: '1' } });
    return hashReleaseInputs(root);
  };
  const [first, second, again] = ['1.0.0', '1.0.1', '1.0.0'].map(withFar);
  expect(second).not.toBe(first);
  expect(again).toBe(first);
});
