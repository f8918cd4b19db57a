/**
 * Boots mysqltest with the command and the templates of the oldest supported version, upgrades it to these sources
 * under traffic, and rolls it back. The tests run in order, and need the git history up to that version.
 */

import { execFile } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { dataLostWith } from '../../../cli/guard/stateful.ts';
import { readAssembly, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { OLDEST_VERSION_COMMIT } from '../../../regions/oldest-version.ts';
import { installEnvironment } from '../../../tools/test-environment.ts';
import { usersOf } from './mysql/helpers.ts';
import type { SyncingUser } from './mysql/user.ts';
import { FIRST_REGION, runConsole, SECOND_REGION } from './two-regions/helpers.ts';
import { START_TIMEOUT_MS, startRehearsal, type TestRehearsal } from './two-regions/rehearsal.ts';
import { releasesIn } from './two-regions/release-cases.ts';
import { failures, signUpTestUser, type TestUser, withUserTraffic } from './two-regions/traffic.ts';

jest.setTimeout(2 * START_TIMEOUT_MS);

const ENVIRONMENT = 'mysqltest';
const REGIONS = [FIRST_REGION, SECOND_REGION];

const cleanup = new AsyncDisposableStack();
const users: SyncingUser[] = [];
let oldAssembly: string;
let oldReleases: readonly string[];
let rehearsal: TestRehearsal;
let clients: ReturnType<typeof usersOf>;
let busyUser: TestUser;

beforeAll(async () => {
  const checkout = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'picl-idp-oldest-'))).path;
  // A clone, unlike an archive, lets the deploy record its commit.
  const script = `git clone --quiet --shared --no-checkout . "$0"
    cd "$0"
    git checkout --quiet "$1"
    npm ci --ignore-scripts --no-audit --no-fund
    node bin/picl-idp.cjs synth --output cdk.out`;
  await promisify(execFile)('bash', ['-ec', script, checkout, OLDEST_VERSION_COMMIT], { env: installEnvironment() });
  oldAssembly = join(checkout, 'cdk.out');
  const started = await startRehearsal(ENVIRONMENT, ['--checkout', checkout, '--assembly', oldAssembly]);
  rehearsal = cleanup.adopt(started, () => started.stop());
  clients = usersOf(rehearsal, ENVIRONMENT);
  oldReleases = await runningReleases();
  busyUser = await signUpTestUser(rehearsal, `${ENVIRONMENT}.idp.example.org`);
  await addUser();
});
afterAll(() => cleanup.disposeAsync());

async function runningReleases(): Promise<readonly string[]> {
  const releases = await Promise.all(REGIONS.map((region) => releasesIn(rehearsal, region)));
  return [...new Set(releases.flat())];
}

async function addUser(): Promise<void> {
  const user = await clients.signUp(FIRST_REGION);
  await clients.storeRecord(FIRST_REGION, user);
  users.push(user);
}

/** Each user keeps their session, keys, Sync uid and record. The second region reads them from its replica. */
async function expectUsersIntact(): Promise<void> {
  for (const user of users) {
    for (const region of REGIONS) await clients.expectIntact(region, user);
    expect(await clients.readRecord(FIRST_REGION, user)).toMatchObject({ payload: user.email });
  }
}

async function deployUnderTraffic(...options: readonly string[]): Promise<void> {
  await runConsole(rehearsal, 'near', FIRST_REGION);
  const outcomes = await withUserTraffic(rehearsal, busyUser, async () => {
    process.stderr.write(await runConsole(rehearsal, 'deploy', ...options));
  });
  process.stderr.write(`${JSON.stringify(outcomes)}\n`);
  expect(failures(outcomes)).toEqual([]);
}

function statefulResourcesOf(assembly: string) {
  const resources = resourcesOf(stacksOf(readAssembly(assembly), ENVIRONMENT));
  const stateful = resources.filter(({ resource }) => dataLostWith(resource) !== undefined);
  return Object.fromEntries(stateful.map(({ stack, id, resource }) => [`${stack.name}/${id}`, resource.Properties]));
}

test('the upgrade changes no stateful resource', () => {
  expect(statefulResourcesOf(oldAssembly)).not.toEqual({});
  expect(statefulResourcesOf(rehearsal.assembly)).toEqual(statefulResourcesOf(oldAssembly));
});

test('the upgrade fails no request', async () => {
  // This builds the images before the traffic starts, which would leave the build almost no CPU time.
  await runConsole(rehearsal, 'deploy', '--assembly', rehearsal.assembly, '--plan');
  await deployUnderTraffic('--assembly', rehearsal.assembly);
});

test('both regions run the new release, which keeps the user of the old one, and signs up another', async () => {
  const releases = await runningReleases();
  expect(releases).toHaveLength(1);
  expect(releases).not.toEqual(oldReleases);
  await expectUsersIntact();
  await addUser();
});

test('the rollback fails no request', () => deployUnderTraffic('--rollback'));

test('both regions run the old release again, which keeps both users', async () => {
  expect(await runningReleases()).toEqual(oldReleases);
  expect(users).toHaveLength(2);
  await expectUsersIntact();
});
