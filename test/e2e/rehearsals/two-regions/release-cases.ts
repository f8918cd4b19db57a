/** Deploys releases under user traffic: a good one to loadtest, and bad ones to mysqltest, where a release is faster. */

import { rmSync } from 'node:fs';
import { afterAll, expect, test } from '@jest/globals';
import { readAssembly, stacksOf } from '../../../../cli/topology/assembly.ts';
import { prepareImages } from '../../../../tools/rehearse/images/images.ts';
import { IMAGE_CACHE } from '../../../../tools/rehearse/start.ts';
import { until } from '../../../../tools/waiting.ts';
import { commandsOf, runbookSection } from '../../../support/runbook.ts';
import { makeChangedRelease, type PLACES } from './changed-release.ts';
import { FIRST_REGION, SECOND_REGION, shell } from './helpers.ts';
import { inOperatorShell } from './operator-shell.ts';
import { START_TIMEOUT_MS, type TestRehearsal } from './rehearsal.ts';
import { failures, signUpTestUser, withUserTraffic } from './traffic.ts';

const SLOWLY = { timeoutMs: 600_000, intervalMs: 2000 };
const TEST_TIMEOUT_MS = 2 * START_TIMEOUT_MS;

const projectCopies: string[] = [];
const removeCopies = () => {
  for (const root of projectCopies.splice(0)) rmSync(root, { recursive: true, force: true });
};

/** Builds the images before the traffic starts, which would leave the build almost no CPU time. */
async function buildRelease(environment: string, place: keyof typeof PLACES, statement: string): Promise<string> {
  const { root, assembly } = await makeChangedRelease(place, statement);
  projectCopies.push(root);
  const stacks = stacksOf(readAssembly(assembly), environment);
  await prepareImages(stacks, { assembly, folder: IMAGE_CACHE, onProgress: () => undefined });
  return assembly;
}

/** Returns the release of each webhead in a region. */
export async function releasesIn(rehearsal: TestRehearsal, region: string): Promise<readonly string[]> {
  const listWebheads = async () =>
    (await rehearsal.status()).machines.filter((one) => one.role === 'webhead' && one.region === region);
  // A cancelled refresh terminates its instances after the stack's rollback has ended.
  await until(
    'only healthy webheads',
    async () => (await listWebheads()).every(({ health }) => health === 'healthy'),
    SLOWLY,
  );
  const webheads = await listWebheads();
  const request = 'curl --silent --insecure https://localhost:8443/__version__';
  return Promise.all(webheads.map(async ({ name }) => JSON.parse(await shell(rehearsal, name, request)).release));
}

export function goodReleaseCase(rehearsal: () => TestRehearsal): void {
  afterAll(removeCopies);
  test(
    'a good release replaces the instances of both regions without an outage',
    async () => {
      const user = await signUpTestUser(rehearsal());
      const before = await releasesIn(rehearsal(), FIRST_REGION);
      const good = await buildRelease('loadtest', 'start', "process.title = 'the next webhead';");
      const outcomes = await withUserTraffic(rehearsal(), user, async () =>
        expect(await rehearsal().console('deploy', '--assembly', good)).toMatchObject({ code: 0, stderr: '' }),
      );
      expect(failures(outcomes)).toEqual([]);
      const after = await releasesIn(rehearsal(), FIRST_REGION);
      expect(after).toHaveLength(before.length);
      expect(after).not.toContain(before[0]);
      expect(await releasesIn(rehearsal(), SECOND_REGION)).toEqual(after);
    },
    TEST_TIMEOUT_MS,
  );
}

/** Fails only under systemd, so that the image's own test still passes. */
const EXITS_AT_START = "if (process.env['INVOCATION_ID'] !== undefined) process.exit(78);";
const THROWS = "if (process.pid > 0) throw new Error('a bad release');";
const BAD_RELEASES = [
  {
    name: 'logins return 500',
    place: 'login',
    statement: THROWS,
    broken: 'sign-in',
    cause: 'the smoke test failed in us-east-1: sign in',
  },
  {
    name: 'Sync uploads return 500',
    place: 'upload',
    statement: THROWS,
    broken: 'Sync upload',
    cause: 'the smoke test failed in us-east-1: Sync uploads',
  },
  {
    name: 'log router cannot start',
    place: 'router',
    statement: EXITS_AT_START,
    broken: undefined,
    cause: '\\d log routers? (is|are) not healthy in us-east-1',
  },
] as const;

export function badReleaseCases(rehearsal: () => TestRehearsal): void {
  afterAll(removeCopies);
  const signUp = () => signUpTestUser(rehearsal(), 'mysqltest.idp.example.org');
  const deploy = (assembly: string, ...options: string[]) =>
    rehearsal().console('deploy', '--assembly', assembly, ...options);
  const operate = (commands: string) => inOperatorShell(rehearsal(), `E=mysqltest\n${commands}`);

  test.each(BAD_RELEASES)(
    'a release whose $name is rolled back without another outage, and never reaches the second region',
    async ({ place, statement, broken, cause }) => {
      const readSecondRegion = () =>
        operate(
          `aws cloudformation describe-stacks --region ${SECOND_REGION} --stack-name $E-${SECOND_REGION}-services`,
        );
      const before = await releasesIn(rehearsal(), FIRST_REGION);
      const secondRegionBefore = await readSecondRegion();
      const bad = await buildRelease('mysqltest', place, statement);
      const outcomes = await withUserTraffic(rehearsal(), await signUp(), async () => {
        const stderr = expect.stringMatching(`was rolled back to the previous release: ${cause}`);
        expect(await deploy(bad, '--retry')).toMatchObject({ code: 1, stderr });
      });
      if (broken !== undefined) expect(outcomes[broken]?.isServing).toBe(true);
      expect(failures(Object.fromEntries(Object.entries(outcomes).filter(([name]) => name !== broken)))).toEqual([]);
      expect(await releasesIn(rehearsal(), FIRST_REGION)).toEqual(before);
      // The description includes the time of the last update.
      expect(await readSecondRegion()).toBe(secondRegionBefore);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'a release that never starts stalls `cdk deploy`, leaves the old instances serving, and can be cancelled with the runbook',
    async () => {
      const before = await releasesIn(rehearsal(), FIRST_REGION);
      const broken = await buildRelease('mysqltest', 'start', EXITS_AT_START);
      const outcomes = await withUserTraffic(rehearsal(), await signUp(), async () => {
        const deployed = deploy(broken, '--region', FIRST_REGION);
        const stack = `aws cloudformation describe-stacks --region $R --stack-name $E-$R-services --query 'Stacks[0].StackStatus' --output text`;
        const isStuck = async () => (await operate('npx picl-idp instances $E webhead')).includes('unhealthy');
        await until('the deploy to hang', isStuck, SLOWLY);
        expect(await operate(stack)).toBe('UPDATE_IN_PROGRESS');
        const bootOutput = await operate('npx picl-idp instances $E webhead --boot-output 2>&1');
        expect(bootOutput).toContain('picl-idp-webhead.service: Main process exited, code=exited, status=78');

        const cancel = `${commandsOf(runbookSection('Cancel a stuck deploy'))[0]} --yes 2>&1`;
        const canceled = operate(cancel);
        // An operator who repeats the step must not cancel the refresh that restores the service.
        await until('the rollback', async () => (await operate(stack)).startsWith('UPDATE_ROLLBACK'), SLOWLY);
        await operate(cancel);
        expect(await canceled).toContain('had its update canceled');
        expect(await deployed).toMatchObject({ code: 1 });
        expect(await operate(stack)).toBe('UPDATE_ROLLBACK_COMPLETE');
      });
      expect(failures(outcomes)).toEqual([]);
      expect(new Set(await releasesIn(rehearsal(), FIRST_REGION))).toEqual(new Set(before));
    },
    TEST_TIMEOUT_MS,
  );
}
