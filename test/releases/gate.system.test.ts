/** Replaces a real production box with good and bad releases, under the checks of `picl-idp deploy`. */

import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { getGlobalDispatcher } from 'undici';
import { withDbwriters } from '../../app/cli/dbwriter-target.ts';
import { checkedFetch } from '../../app/probe/checks/requests.ts';
import { BadRelease, type Context } from '../../cli/deploy/context.ts';
import { prepareExistingUser } from '../../cli/deploy/existing-user.ts';
import { verifyRegion } from '../../cli/deploy/health.ts';
import { createReporter } from '../../cli/deploy/report.ts';
import type { Survey } from '../../cli/deploy/survey.ts';
import { buildRelease } from '../../cli/release/build.ts';
import type { SmokeTarget } from '../../cli/smoke-test/access.ts';
import { checkExistingUser, createExistingUser } from '../../cli/smoke-test/existing-user.ts';
import { runSmokeChecks } from '../../cli/smoke-test/smoke-test.ts';
import { startBox, type TestBox } from '../../tools/rigs/box.ts';
import { memoryTmpdir } from '../../tools/rigs/memory-tmpdir.ts';
import { changedProject, LOCKOUTS, type PLACES } from '../e2e/rehearsals/two-regions/changed-release.ts';
import { fixtureEnvironment } from '../fixtures/environments.ts';
import { startBoxProxy } from '../support/cli/box-proxy.ts';
import { EXISTING_USER_CHECKS } from '../support/cli/existing-user-checks.ts';
import { tempDir } from '../support/temp-dir.ts';
import { fileOf, releasesWith, unpack } from './released.ts';

jest.setTimeout(300_000);

const REGION = 'us-east-1';
const OTHER_DEFECTS = [
  {
    change: 'no sign-in script',
    place: 'assets',
    statement: 'if (name === pages.script.name) continue;',
    cause: 'sign-in page: GET \\S+\\.js returned 404',
  },
  {
    change: 'another password hash',
    place: 'verifyHash',
    statement: '.toLowerCase()',
    cause: `existing user's password: POST /v1/account/login returned 400 .*"errno":103`,
  },
  {
    change: 'another wrapping key',
    place: 'wrapwrapKey',
    statement: '.toLowerCase()',
    cause: "existing user's key: the password now gives another Sync key",
  },
] as const;

const cleanup = new AsyncDisposableStack();
const changedReleases = new Map<string, string>();
let proxy: Awaited<ReturnType<typeof startBoxProxy>>;
beforeAll(async () => {
  proxy = await startBoxProxy(cleanup);
});
afterAll(() => cleanup.disposeAsync());

function currentRelease(): string {
  return buildRelease({ root: process.cwd(), releases: join(process.cwd(), 'dist') }).folder;
}

function keptRelease(commit: string): string {
  const folder = tempDir();
  for (const archive of ['services.tar.gz', 'box.tar.gz']) unpack(fileOf(commit, archive), folder);
  return folder;
}

function changedRelease(place: keyof typeof PLACES, statement: string): string {
  const built = changedReleases.get(place);
  if (built !== undefined) return built;
  const root = changedProject(place, statement);
  cleanup.defer(() => rmSync(root, { recursive: true, force: true }));
  const { folder } = buildRelease({ root, releases: tempDir() });
  changedReleases.set(place, folder);
  return folder;
}

/** Gives a deploy the real checks, without AWS and without its pauses between attempts. */
function contextFor(dataFolder: string, log: (line: string) => void): Context {
  const { url } = proxy;
  const withBox = <Result>(name: string, use: (target: SmokeTarget) => Promise<Result>) =>
    withDbwriters({ data: dataFolder }, (operator) => {
      const urls = { accountsUrl: url, tokensUrl: url, storageUrl: url };
      return use({ ...urls, email: `${name}@example.org`, fetch: checkedFetch(getGlobalDispatcher()), operator });
    });
  // Real deploys are minutes apart. Here they would use up the 25 smoke tests that an address gets in 15 minutes.
  const smokeName = randomUUID();
  let now = 0;
  const services: Partial<Context['services']> = {
    clock: {
      now: () => now,
      sleep: async (ms) => {
        now += ms;
      },
    },
    runSmokeTest: () => withBox(smokeName, runSmokeChecks),
    existingUser: {
      create: () => withBox('existing', createExistingUser),
      check: (_environment, _region, user, attempt) =>
        withBox('existing', (target) => checkExistingUser(target, user, attempt)),
      delete: () => withBox('existing', ({ operator, email }) => operator.operatorDelete({ account: email })),
    },
  };
  const reporter = createReporter('dev', false, { log, error: log });
  const environment = fixtureEnvironment('dev');
  return { environment, options: {}, services, reporter, assertLockHeld: async () => undefined } as unknown as Context;
}

test.each(releasesWith('box.tar.gz'))('a box of %s passes the smoke test', async (commit) => {
  await using own = new AsyncDisposableStack();
  const command = [process.execPath, join(keptRelease(commit), 'picl-idp.js'), 'start'] as const;
  const box = await startBox({ command, isInMemory: true, parameters: proxy.boxParameters });
  own.defer(async () => void (await box.stop()));
  const { services, environment } = contextFor(box.dataFolder, () => undefined);
  const { checks } = await services.runSmokeTest(environment, REGION);
  expect(checks.filter(({ verdict }) => verdict !== 'passed')).toEqual([]);
});

describe.each([
  ['the current sources', currentRelease, [...LOCKOUTS, ...OTHER_DEFECTS]],
  ['fb0b2c9', () => keptRelease('fb0b2c9'), [...LOCKOUTS]],
] as const)('a box of %s', (_, findRelease, badReleases) => {
  // The deploys share a data folder, so that each meets the account and the rate limits that the earlier ones have left.
  const dataFolder = join(tempDir(memoryTmpdir()), 'data');
  let box: TestBox | undefined;
  let running: string | undefined;
  let oldRelease: string;
  beforeAll(() => {
    oldRelease = findRelease();
  });
  afterAll(() => box?.stop());

  async function run(release: string): Promise<void> {
    await box?.stop({ keepData: true });
    const command = [process.execPath, join(release, 'picl-idp.js'), 'start'] as const;
    box = await startBox({ command, dataFolder, parameters: proxy.boxParameters });
    running = release;
  }

  async function deploy(release: string) {
    if (running !== oldRelease) await run(oldRelease);
    const lines: string[] = [];
    const context = contextFor(dataFolder, (line) => lines.push(line));
    const { checks } = await context.services.runSmokeTest(context.environment, REGION);
    const before = { checks, quietAlarms: [] };
    const survey = {
      deployed: [{ region: REGION, layer: 'box', template: {} }],
      steps: [{ action: { kind: 'verify' } }],
      planInput: { changed: ['box'] },
    } as unknown as Survey;
    const { verify, describeUnchecked } = await prepareExistingUser(context, survey, { [REGION]: before });
    const verifying = { ...context, verifyExistingUser: verify };
    await run(release);
    return {
      verify: () => verifyRegion(verifying, REGION, before),
      rollBack: () => run(oldRelease).then(() => verifyRegion(verifying, REGION)),
      expectAllPassed: () => {
        expect(describeUnchecked()).toBeUndefined();
        expect(lines.at(-1)).toContain(EXISTING_USER_CHECKS.map((name) => `existing user's ${name}`).join(', '));
      },
    };
  }

  test.each(badReleases)('rejects a release with $change, and passes after the rollback', async (bad) => {
    const { verify, rollBack, expectAllPassed } = await deploy(changedRelease(bad.place, bad.statement));
    const verified = verify();
    await expect(verified).rejects.toThrow(new RegExp(`^the smoke test failed in ${REGION}: ${bad.cause}`));
    await expect(verified).rejects.toBeInstanceOf(BadRelease);
    expect(await rollBack()).toEqual([]);
    expectAllPassed();
  });

  test('accepts a good release afterwards', async () => {
    const { verify, expectAllPassed } = await deploy(currentRelease());
    expect(await verify()).toEqual([]);
    expectAllPassed();
  });
});
