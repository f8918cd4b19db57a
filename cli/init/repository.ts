/** Finds the git repository and the package manager that a new project must fit into. */

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, matchesGlob, relative, resolve } from 'node:path';
import { defaultBranch, tryGit } from '../project/git.ts';
import { readOptionalJson } from '../project/root.ts';

export interface PackageManager {
  readonly lockfiles: readonly string[];
  readonly install: readonly string[];
  /** The shell command that installs exactly what the lockfile says. */
  readonly installInCi: string;
}

const NPM: PackageManager = {
  lockfiles: ['package-lock.json', 'npm-shrinkwrap.json'],
  install: ['npm', 'install', '--no-audit', '--no-fund'],
  installInCi: 'npm ci',
};
export const PACKAGE_MANAGERS: readonly PackageManager[] = [
  NPM,
  {
    lockfiles: ['pnpm-lock.yaml', 'pnpm-workspace.yaml'],
    install: ['pnpm', 'install', '--no-frozen-lockfile'],
    installInCi: 'npm install --global corepack && corepack enable && pnpm install --frozen-lockfile',
  },
  {
    lockfiles: ['yarn.lock'],
    install: ['yarn', 'install'],
    installInCi: 'npm install --global corepack && corepack enable && yarn install --frozen-lockfile',
  },
  {
    lockfiles: ['bun.lock', 'bun.lockb'],
    install: ['bun', 'install'],
    installInCi: 'npm install --global bun && bun install --frozen-lockfile',
  },
];

/** Paths are relative to the working directory, which is the project's folder. */
export interface Repository {
  /** Undefined if the project needs a repository of its own. */
  readonly root: string | undefined;
  readonly branch: string;
  /** The project's folder, or the root of its workspace. */
  readonly lockfileFolder: string;
  readonly packageManager: PackageManager;
}

export function readRepository(): Repository {
  const top = tryGit('.', 'rev-parse', '--show-toplevel');
  // For example a repository of the home folder's settings, which ignores all else.
  const isIgnored = top !== resolve() && tryGit('.', 'check-ignore', resolve()) !== undefined;
  const root = top === undefined || isIgnored ? undefined : relative('.', top) || '.';
  const branch = root && (defaultBranch('.') ?? tryGit('.', 'branch', '--show-current'));
  const lockfileFolder = relative('.', findWorkspaceRoot(resolve('..')) ?? '.') || '.';
  const isInUse = ({ lockfiles, install: [program = ''] }: PackageManager) =>
    lockfiles.some((name) => existsSync(join(lockfileFolder, name))) && !spawnSync(program, ['--version']).error;
  return { root, branch: branch || 'main', lockfileFolder, packageManager: PACKAGE_MANAGERS.find(isInUse) ?? NPM };
}

/** The nearest folder above the project that lists it as a workspace. */
function findWorkspaceRoot(folder: string): string | undefined {
  const { workspaces = [] } = readOptionalJson(join(folder, 'package.json'));
  const pnpmFile = join(folder, 'pnpm-workspace.yaml');
  const pnpmPatterns = existsSync(pnpmFile) ? readFileSync(pnpmFile, 'utf8').match(/(?<=- +['"]?)[^\s'"]+/g) : [];
  const patterns: readonly string[] = [...(workspaces.packages ?? workspaces), ...(pnpmPatterns ?? [])];
  if (patterns.some((pattern) => matchesGlob(resolve(), resolve(folder, pattern)))) return folder;
  return dirname(folder) === folder ? undefined : findWorkspaceRoot(dirname(folder));
}
