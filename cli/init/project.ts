/** Creates a CDK app that depends on this package, in an empty folder. */

import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { PACKAGE_ROOT } from '../../lib/package-root.ts';
import { tryGit } from '../git.ts';
import { isClone, readOptionalJson, requireBuiltPackage } from '../project/root.ts';
import { LIST_FILE } from './register.ts';
import { type Run, writeFile } from './transaction.ts';

const WORKFLOW = '.github/workflows/picl-idp.yml';
/** What `npm install`, `git init` and a new repository on GitHub leave in a folder. */
const ALLOWED_ENTRY = /^(\..*|node_modules|package(-lock)?\.json|README.*|LICENSE.*|.*\.tgz)$/;
const TOOLS = ['@types/node', 'aws-cdk', 'aws-cdk-lib', 'constructs', 'typescript'];
/** `picl-idp start` keeps its keys and accounts in `data`. */
const IGNORED = ['node_modules/', 'cdk.out/', '.cdk.out-*/', '/data/', '/.env'];
const TARBALL = /^file:(.*\.tgz)$/;

const json = (value: object) => `${JSON.stringify(value, null, 2)}\n`;
const readPackage = (folder: string) => readOptionalJson(join(folder, 'package.json'));

const FILES: Readonly<Record<string, string>> = {
  // With V8's Maglev compiler, Node can hang on exit.
  'cdk.json': json({ app: 'node --no-maglev bin/app.ts', context: { 'cli-telemetry': false } }),
  'tsconfig.json': json({
    compilerOptions: {
      module: 'nodenext',
      target: 'es2024',
      types: ['node'],
      strict: true,
      skipLibCheck: true,
      noEmit: true,
      allowImportingTsExtensions: true,
      erasableSyntaxOnly: true,
    },
    include: ['bin', 'regions', 'test'],
  }),
  [LIST_FILE]: `/** The project's environments. \`npx picl-idp init\` adds another. */

export const ENVIRONMENTS = [];
`,
  'bin/app.ts': [
    '/** The CDK app. Add your own stacks here. */\n',
    "import { dirname } from 'node:path';",
    "import { App } from 'aws-cdk-lib';",
    "import { addIdentityService } from 'picl-idp/cdk';",
    "import { ENVIRONMENTS } from '../regions/environments.ts';\n",
    'const app = new App();',
    'addIdentityService(app, { environments: ENVIRONMENTS, projectRoot: dirname(import.meta.dirname) });\n',
  ].join('\n'),
  'test/snapshots.test.ts': `import { execSync } from 'node:child_process';
import { test } from 'node:test';

test('the templates match test/stacks/snapshots: npx picl-idp snapshots updates them', () => {
  execSync('npx picl-idp snapshots --check', { stdio: 'inherit' });
});
`,
  [WORKFLOW]: `# Tests the snapshots, describes what a pull request changes on AWS, and rejects changes that lose data.
name: picl-idp

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci
      - run: npm test
      # HEAD is GitHub's test merge, whose first parent is the tip of the target branch.
      - if: github.event_name == 'pull_request'
        run: npx picl-idp review HEAD^1 >> "$GITHUB_STEP_SUMMARY"
      - if: \${{ !cancelled() && github.event_name == 'pull_request' }}
        run: npx picl-idp guard --base HEAD^1
`,
};

/**
 * @returns the paths that `createProject` creates or changes.
 * @throws Error if the folder is not empty, or this copy of the package lacks the library.
 */
export function planProject(): readonly string[] {
  const others = [...readdirSync('.').filter((name) => !ALLOWED_ENTRY.test(name)), ...[WORKFLOW].filter(existsSync)];
  if (others.length > 0)
    throw new Error(`${resolve()} has ${others[0]}: run init in an empty folder, or in the root of a clone or project`);
  if (!isClone(PACKAGE_ROOT)) requireBuiltPackage();
  const created = ['node_modules', '.git', '.github', 'cdk.out'].filter((path) => !existsSync(path));
  return [...created, ...Object.keys(FILES), 'bin', 'vendor', 'package.json', 'package-lock.json', '.gitignore'];
}

export async function createProject(run: Run): Promise<void> {
  for (const [path, text] of Object.entries(FILES)) writeFile(path, text);
  const ignored = existsSync('.gitignore') ? `${readFileSync('.gitignore', 'utf8').trimEnd()}\n` : '';
  writeFile('.gitignore', `${ignored}${IGNORED.join('\n')}\n`);
  const existing = readPackage('.');
  const tested = readPackage(PACKAGE_ROOT).devDependencies;
  const missing = TOOLS.filter((name) => !existing.dependencies?.[name]).map((name) => [name, tested[name]]);
  const manifest = { private: true, ...existing, type: 'module' };
  manifest.devDependencies = { ...Object.fromEntries(missing), ...existing.devDependencies };
  // `npm init` writes a test script that only fails.
  if (!existing.scripts?.test || existing.scripts.test.includes('no test specified'))
    manifest.scripts = { ...existing.scripts, test: 'tsc && node --test' };
  const field = existing.devDependencies?.['picl-idp'] ? 'devDependencies' : 'dependencies';
  const spec = existing[field]?.['picl-idp'] ?? (await findOwnSpec(run));
  manifest[field] = { ...manifest[field], 'picl-idp': withTarballInProject(spec) };
  writeFile('package.json', json(manifest));
  await run('Installing the dependencies', ['npm', 'install', '--no-audit', '--no-fund']);
  // Without git the project still deploys, and `review` says what it needs.
  if (tryGit('.', 'rev-parse', '--git-dir') === undefined) tryGit('.', 'init', '--initial-branch=main');
}

/** Copies a tarball from outside the project to `vendor`, so that `npm ci` finds it on other hosts. */
function withTarballInProject(spec: string): string {
  const tarball = TARBALL.exec(spec)?.[1];
  if (tarball === undefined || !relative('.', tarball).startsWith('..')) return spec;
  const copy = `vendor/${basename(tarball)}`;
  cpSync(tarball, copy);
  return `file:${copy}`;
}

/** Where npm can get this build of the package, which is in no registry. */
async function findOwnSpec(run: Run): Promise<string> {
  if (isClone(PACKAGE_ROOT)) {
    writeFile('vendor/README.md', 'The picl-idp package, from `npm pack --ignore-scripts=false` in a clone.\n');
    await run('Packing picl-idp', ['npm', 'pack', PACKAGE_ROOT, '--ignore-scripts=false', '--pack-destination=vendor']);
    return `file:vendor/picl-idp-${readPackage(PACKAGE_ROOT).version}.tgz`;
  }
  // For example the folder in which `npx` installed it.
  const installedIn = resolve(PACKAGE_ROOT, '../..');
  const spec: string | undefined = readPackage(installedIn).dependencies?.['picl-idp'];
  if (spec === undefined) throw new Error('first install picl-idp in this folder: npm install TARBALL_OR_GIT_URL');
  return spec.startsWith('file:') ? `file:${resolve(installedIn, spec.slice('file:'.length))}` : spec;
}
