/** Deploys good and bad releases under user traffic. With `REHEARSAL_RUNS=mysqltest`, it uses that rehearsal. */

import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { readAssembly, stacksOf } from '../../../cli/assembly.ts';
import { prepareImages } from '../../../tools/rehearse/images/images.ts';
import { IMAGE_CACHE } from '../../../tools/rehearse/start.ts';
import { until } from '../../support/until.ts';
import { makeChangedRelease } from './two-regions/changed-release.ts';
import { FIRST_REGION, SECOND_REGION, shell } from './two-regions/helpers.ts';
import { inOperatorShell, shellAfter } from './two-regions/operator-shell.ts';
import { openRehearsal, START_TIMEOUT_MS, type TestRehearsal } from './two-regions/rehearsal.ts';
import { failures, signUpTestUser, type TestUser, withUserTraffic } from './two-regions/traffic.ts';

const ENVIRONMENT = process.env['REHEARSAL_RUNS'] === 'mysqltest' ? 'mysqltest' : 'loadtest';
const SLOWLY = { timeoutMs: 600_000, everyMs: 2000 };

jest.setTimeout(2 * START_TIMEOUT_MS);

let rehearsal: TestRehearsal;
let user: TestUser;
const projectCopies: string[] = [];

beforeAll(async () => {
  rehearsal = await openRehearsal(ENVIRONMENT);
  user = await signUpTestUser(rehearsal, `${ENVIRONMENT}.idp.example.org`);
});
afterAll(async () => {
  await rehearsal?.stop();
  for (const root of projectCopies) rmSync(root, { recursive: true, force: true });
});

/** Builds the images before the traffic starts, which would leave the build almost no CPU time. */
async function buildRelease(place: 'start' | 'login', statement: string): Promise<string> {
  const { root, assembly } = await makeChangedRelease(place, statement);
  projectCopies.push(root);
  const stacks = stacksOf(readAssembly(assembly), ENVIRONMENT);
  await prepareImages(stacks, { assembly, folder: IMAGE_CACHE, onProgress: () => undefined });
  return assembly;
}

const deploy = (assembly: string, ...options: string[]) =>
  rehearsal.console('deploy', '--assembly', assembly, ...options);
const operate = (commands: string) => inOperatorShell(rehearsal, `E=${ENVIRONMENT}\n${commands}`);

/** Returns the release of each webhead in a region. */
async function releasesIn(region: string): Promise<readonly string[]> {
  const webheads = (await rehearsal.status()).machines.filter((one) => one.role === 'webhead' && one.region === region);
  const request = 'curl --silent --insecure https://localhost:8443/__version__';
  return Promise.all(webheads.map(async ({ name }) => JSON.parse(await shell(rehearsal, name, request)).release));
}

test('a good release replaces the instances of both regions without failing any request', async () => {
  const before = await releasesIn(FIRST_REGION);
  const good = await buildRelease('start', "process.title = 'the next webhead';");
  const outcomes = await withUserTraffic(rehearsal, user, async () =>
    expect(await deploy(good)).toMatchObject({ code: 0, stderr: '' }),
  );
  expect(failures(outcomes)).toEqual([]);
  const after = await releasesIn(FIRST_REGION);
  expect(after).toHaveLength(before.length);
  expect(after).not.toContain(before[0]);
  expect(await releasesIn(SECOND_REGION)).toEqual(after);
});

test('a release whose logins return 500 is rolled back, and never reaches the second region', async () => {
  const readSecondRegion = () =>
    operate(`aws cloudformation describe-stacks --region ${SECOND_REGION} --stack-name $E-${SECOND_REGION}-services`);
  const [before, secondRegionBefore] = [await releasesIn(FIRST_REGION), await readSecondRegion()];
  const bad = await buildRelease('login', "if (process.pid > 0) throw new Error('a bad release');");
  const outcomes = await withUserTraffic(rehearsal, user, async () => {
    const cause = /was rolled back to the previous release: the smoke test failed in us-east-1: sign in/;
    expect(await deploy(bad, '--retry')).toMatchObject({ code: 1, stderr: expect.stringMatching(cause) });
  });
  const { 'sign-in': signIn, ...otherRequests } = outcomes;
  expect(signIn?.isServing).toBe(true);
  expect(failures(otherRequests)).toEqual([]);
  expect(await releasesIn(FIRST_REGION)).toEqual(before);
  // The description includes the time of the last update.
  expect(await readSecondRegion()).toBe(secondRegionBefore);
});

test('a release that never starts stalls `cdk deploy`, leaves the old instances serving, and can be cancelled with the runbook', async () => {
  const before = await releasesIn(FIRST_REGION);
  // Fail only under systemd, so that the image's own test still passes.
  const broken = await buildRelease('start', "if (process.env['INVOCATION_ID'] !== undefined) process.exit(78);");
  const outcomes = await withUserTraffic(rehearsal, user, async () => {
    const deployed = deploy(broken, '--region', FIRST_REGION);
    const stack = `aws cloudformation describe-stacks --region $R --stack-name $E-$R-services --query 'Stacks[0].StackStatus' --output text`;
    await until('the deploy to hang', async () => (await operate('targets Webhead')).includes('unhealthy'), SLOWLY);
    expect(await operate(stack)).toBe('UPDATE_IN_PROGRESS');
    expect(await operate('did webhead')).toMatch(/Launching a new EC2 instance/);

    for (const command of shellAfter('#### Cancel a stuck deploy').match(/^aws \S+ cancel-.*/gm) ?? [])
      await operate(command);
    expect(await deployed).toMatchObject({ code: 1 });
    expect(await operate(stack)).toBe('UPDATE_ROLLBACK_COMPLETE');
  });
  expect(failures(outcomes)).toEqual([]);
  expect(new Set(await releasesIn(FIRST_REGION))).toEqual(new Set(before));
});

test('no AWS call from an instance was denied', async () => expect((await rehearsal.status()).refused).toEqual([]));
