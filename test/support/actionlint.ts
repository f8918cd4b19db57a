/** Runs conda-forge's actionlint, which passes the workflows' shell scripts on to ShellCheck. */

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { installEnvironment } from '../../tools/test-environment.ts';

const PACKAGES = ['actionlint=1.7.12', 'shellcheck=0.11.0'];
const FOLDER = resolve('.cache', PACKAGES.join('-').replaceAll('=', '-'));
export const INSTALL_TIMEOUT_MS = 300_000;

/** Installs the programs with micromamba, unless an earlier run has. */
export function installActionlint(): void {
  if (existsSync(FOLDER)) return;
  mkdirSync(dirname(FOLDER), { recursive: true });
  const staging = mkdtempSync(`${FOLDER}-`);
  const prefix = join(staging, 'prefix');
  const source = ['--override-channels', '--channel', 'conda-forge', ...PACKAGES];
  try {
    execFileSync('micromamba', ['create', '--quiet', '--yes', '--prefix', prefix, ...source], {
      env: installEnvironment(),
      timeout: INSTALL_TIMEOUT_MS,
    });
    renameSync(prefix, FOLDER);
  } catch (cause) {
    throw new Error('actionlint could not be installed: check that micromamba is on the PATH and reaches conda-forge', {
      cause,
    });
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** Checks all workflows of a Git repository. */
export function actionlint(repository: string): { readonly status: number | null; readonly output: string } {
  const args = ['-oneline', '-no-color', `-shellcheck=${join(FOLDER, 'bin/shellcheck')}`];
  const { status, stdout, stderr } = spawnSync(join(FOLDER, 'bin/actionlint'), args, {
    cwd: repository,
    encoding: 'utf8',
  });
  return { status, output: stdout + stderr };
}
