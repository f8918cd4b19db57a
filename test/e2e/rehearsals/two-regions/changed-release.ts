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
  precondition: {
    path: 'app/services/syncstorage/requests/conditions.ts',
    pattern: /lastModified >(?= unmodifiedSince)/,
  },
  router: { path: 'app/services/log-router/main.ts', pattern: /^(?=await runService\()/m },
  start: { path: 'app/services/webhead/main.ts', pattern: /^(?=await runService\()/m },
  assets: { path: 'app/services/webhead/pages/pages.ts', pattern: /for \(const .* of assets\) \{\n/ },
  totp: { path: 'app/domain/accounts/totp.ts', pattern: /createHmac\('sha1'/ },
  links: { path: 'app/box/plan/role-settings.ts', pattern: /DBWRITER_MAIL_CONTENT_URL: `.*\/pages`/ },
  clients: { path: 'app/domain/oauth/clients.ts', pattern: /const FIREFOX_CLIENTS\b.*?\n\]/s },
  verifyHash: { path: 'app/domain/accounts/verifier.ts', pattern: /derive\('verifyHash'/ },
  wrapwrapKey: { path: 'app/domain/accounts/verifier.ts', pattern: /derive\('wrapwrapKey'/ },
  login: { path: 'app/services/webhead/routes/account.ts', pattern: /path: '\/v1\/account\/login',.*?handle: .*?\n/s },
};
/** Releases of a box that a deploy must reject. `cause` is a pattern for the start of its reason. */
export const LOCKOUTS = [
  {
    change: 'another hash for authenticator codes',
    place: 'totp',
    statement: ".replace('1', '256')",
    cause: "existing user's authenticator: POST /v1/session/verify/totp rejected a correct code",
  },
  {
    change: 'links to /page',
    place: 'links',
    statement: '.slice(0, -1)',
    cause: 'invitation link: GET /page/v1/complete_reset_password returned 404',
  },
  {
    change: 'no client for iOS',
    place: 'clients',
    statement: '.filter(({ id }) => id !== IOS_ID)',
    cause: `existing user's refresh token for Firefox for iOS: POST /v1/oauth/token returned 400 .*"errno":162`,
  },
  {
    change: 'a precondition that rejects current uploads',
    place: 'precondition',
    statement: '=',
    // This failure ends the attempts, so the box may still have been booting during the checks before it.
    cause: '(.*; )?first sync: PUT /1.5/\\d+/storage/meta/global returned 412',
  },
] as const;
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

/** An environment that keeps data must use images that were baked on AWS, which a rehearsal cannot boot. */
export function allowKeepsData(root: string): void {
  const rules = join(root, 'regions/rules/images.ts');
  writeFileSync(rules, readFileSync(rules, 'utf8').replace("keepsData && images === 'built'", 'false'));
}

/** Adds a field to `shape.twoRegions` of an environment in a copy of the project. */
export function addShapeField(root: string, environment: string, field: string): void {
  const file = join(root, `regions/${environment}.ts`);
  writeFileSync(file, readFileSync(file, 'utf8').replace('twoRegions: {', `$& ${field},`));
}

/** @returns a copy of the sources with the statement, which the caller deletes. */
export function changedProject(place: keyof typeof PLACES, statement: string): string {
  const { path, pattern } = PLACES[place];
  const source = readFileSync(path, 'utf8');
  if (!pattern.test(source)) throw new Error(`${path} does not match ${pattern}`);
  const root = copyProject();
  writeFileSync(join(root, path), source.replace(pattern, `$&${statement}\n`));
  return root;
}

export async function makeChangedRelease(place: keyof typeof PLACES, statement: string): Promise<ChangedRelease> {
  const root = changedProject(place, statement);
  const command = ['cli/picl-idp.ts', 'synth'];
  await promisify(execFile)(process.execPath, command, { cwd: root, timeout: SYNTH_TIMEOUT_MS });
  return { root, assembly: join(root, 'cdk.out') };
}
