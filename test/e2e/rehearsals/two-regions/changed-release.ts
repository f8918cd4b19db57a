/** Makes modified copies of the project: with other environments, or with a new release. */

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { copyFixtureRegions } from '../../../fixtures/copy-regions.ts';

const COPIED_PATHS = ['app', 'bin', 'lib', 'cli', 'regions', 'tools', 'cdk.json', 'package.json', 'package-lock.json'];
/** The places where a release can get more code, which is inserted after the match. */
export const PLACES = {
  upload: { path: 'app/services/syncstorage/routes/writing.ts', pattern: /\*'POST \/storage\/:collection'.*\n/ },
  router: { path: 'app/services/log-router/main.ts', pattern: /^(?=await runService\()/m },
  start: { path: 'app/services/webhead/main.ts', pattern: /^(?=await runService\()/m },
  assets: { path: 'app/services/webhead/pages/pages.ts', pattern: /for \(const .* of assets\) \{\n/ },
  verifyHash: { path: 'app/domain/accounts/verifier.ts', pattern: /derive\('verifyHash'/ },
  wrapwrapKey: { path: 'app/domain/accounts/verifier.ts', pattern: /derive\('wrapwrapKey'/ },
  login: { path: 'app/services/webhead/routes/account.ts', pattern: /path: '\/v1\/account\/login',.*?handle: .*?\n/s },
};
const SYNTH_TIMEOUT_MS = 300_000;

export interface ChangedRelease {
  /** A copy of the project, which the caller deletes. */
  readonly root: string;
  readonly assembly: string;
}

/** @returns a copy of the sources, which the caller deletes. */
function copyProject(): string {
  const root = mkdtempSync(join(tmpdir(), 'picl-idp-project-'));
  for (const part of COPIED_PATHS) cpSync(join(process.cwd(), part), join(root, part), { recursive: true });
  symlinkSync(join(process.cwd(), 'node_modules'), join(root, 'node_modules'));
  return root;
}

/** @returns a copy of the project whose only environment is this fixture. */
export function projectWith(environment: string): string {
  const root = copyProject();
  copyFixtureRegions(root, [environment]);
  mkdirSync('.cache', { recursive: true });
  symlinkSync(resolve('.cache'), join(root, '.cache'));
  return root;
}

/** Adds a field to `shape.twoRegions` of an environment in a copy of the project. */
export function addShapeField(root: string, environment: string, field: string): void {
  const file = join(root, `regions/${environment}.ts`);
  writeFileSync(file, readFileSync(file, 'utf8').replace('twoRegions: {', `$& ${field},`));
}

export async function makeChangedRelease(place: keyof typeof PLACES, statement: string): Promise<ChangedRelease> {
  const { path, pattern } = PLACES[place];
  const source = readFileSync(path, 'utf8');
  if (!pattern.test(source)) throw new Error(`${path} does not match ${pattern}`);
  const root = copyProject();
  writeFileSync(join(root, path), source.replace(pattern, `$&${statement}\n`));
  const command = ['--disable-warning=ExperimentalWarning', 'cli/synth.ts'];
  await promisify(execFile)(process.execPath, command, { cwd: root, timeout: SYNTH_TIMEOUT_MS });
  return { root, assembly: join(root, 'cdk.out') };
}
