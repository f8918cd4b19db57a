/** Tests the review's deploy steps and its warnings about unsafe changes. */

import { describe, expect, test } from '@jest/globals';
import { type AssembledStack, stacksOf } from '../../../cli/assembly.ts';
import { reconstructBaseStacks } from '../../../cli/guard/before-after.ts';
import { readRecordedStates } from '../../../cli/review/recorded-images.ts';
import { readEnvironments } from '../../../regions/environments.ts';
import { FIXTURES } from '../../fixtures/environments.ts';
import { changedEnvironments } from '../../regions/changed-environments.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { changedStacks, editUserData, resourceIn } from '../../support/topology/changed.ts';
import { BASE, NO_SOURCES, ONE_FILE, reviewText, sectionsOf } from './support/review-text.ts';

const ALL = sharedStacks();
const PROD = stacksOf(ALL, 'prod');
const LOADTEST = stacksOf(ALL, 'loadtest');
const MIGRATE = (environment: string) => `npx picl-idp cluster migrate ${environment}`;
const ROLL = 'npx picl-idp ring roll loadtest';
const BAKES =
  '# the deploy first bakes images for about 30 minutes; then check the dashboard picl-idp-loadtest: requests succeed, and no alarm fires';

/** Reconstructs stacks from their templates alone, as for an older base commit. */
const asSnapshots = (stacks: readonly AssembledStack[], after: readonly AssembledStack[]) =>
  reconstructBaseStacks(new Map(stacks.map(({ name, template }) => [name, template])), after);

const commandsIn = (sections: ReturnType<typeof sectionsOf>) =>
  (sections['How to deploy it'] ?? []).filter((line) => !/^(#|```)/.test(line));

/** Returns release lookups with the given migrations before and after. */
function releasesWith(before: readonly string[] | undefined, after: readonly string[]) {
  const old = before === undefined ? {} : { migrations: before };
  return { before: () => old, after: () => ({ migrations: after }) };
}

describe('application code changes', () => {
  test('the deploy bakes built images, while recorded images need a manual bake', () => {
    const lags = new Map([['prod', { release: '773a41798a71', commit: BASE, commitsAhead: 3 }]]);
    const recorded = new Map([['prod', { isCurrent: false, nodesBehind: [] }]]);
    const programs = { files: 2, packages: ['fastify 5.6.1 -> 5.6.2'] };
    const sections = sectionsOf(reviewText(ALL, ALL, { ...NO_SOURCES, programs, lags, recorded }));
    expect(sections['verdict']).toEqual([
      'The application code changes, but no template does. Compared with `453fd66f0a1b`.',
    ]);
    expect(sections['Instances']).toEqual([
      '- 2 files and 1 package of the application changed: fastify 5.6.1 -> 5.6.2.',
      '  - dev and loadtest: the deploy bakes new images and replaces the instances.',
      '  - prod runs 773a41798a71, and these sources are 3 commits ahead: the next bake includes the changes.',
    ]);
    expect(sections['How to deploy it']).toContain("npx cdk deploy 'loadtest-*'");
    expect(sections['How to deploy it']?.join('\n')).toContain(
      "### prod\n```sh\nnpm run cdk:release -- deploy 'release-*' && npm run release -- bake\nnpm run snapshots\n#",
    );
  });

  test('a new migration runs before the services are deployed', () => {
    const releases = releasesWith(['0001-accounts'], ['0001-accounts', '0002-notes']);
    const sections = sectionsOf(reviewText(LOADTEST, LOADTEST, { ...NO_SOURCES, programs: ONE_FILE, releases }));
    expect(commandsIn(sections)).toEqual(['npm run synth', MIGRATE('loadtest'), "npx cdk deploy 'loadtest-*'", ROLL]);
    expect(sections['How to deploy it']).toContain('# the new services refuse a schema without 0002-notes');
  });

  test('all stacks are deployed for the new images, even if only one template changes', () => {
    const after = changedStacks(LOADTEST, 'loadtest-us-east-1-generators', (template) =>
      editUserData(template, 'loadtest mail-sink', { from: 'MAIL_SINK_SMTP_PORT=2525', to: 'MAIL_SINK_SMTP_PORT=25' }),
    );
    const releases = releasesWith(['0001-accounts'], ['0001-accounts', '0002-notes']);
    const sections = sectionsOf(reviewText(LOADTEST, after, { ...NO_SOURCES, programs: ONE_FILE, releases }));
    expect(commandsIn(sections).slice(-3)).toEqual([MIGRATE('loadtest'), "npx cdk deploy 'loadtest-*'", ROLL]);
    expect(sections['How to deploy it']).toContain(BAKES);
  });

  test('changed image build steps trigger a bake without a code change', () => {
    const after = changedStacks(LOADTEST, 'loadtest-us-east-1-images', (template) => {
      const step = resourceIn(template, 'AWS::ImageBuilder::Component', 'ServiceRecipeComponentcleanup');
      step.Properties['Data'] = `${step.Properties['Data']} `;
    });
    const sections = sectionsOf(reviewText(LOADTEST, after));
    expect(sections['Instances']?.[0]).toBe('- The image build steps changed.');
    expect(commandsIn(sections).slice(-2)).toEqual(["npx cdk deploy 'loadtest-*'", ROLL]);
  });
});

describe('a bake that changes only the recorded images', () => {
  const baked = JSON.parse(JSON.stringify(PROD).replace(/ami-0000000000000a([ef])01/g, 'ami-0aaaaaaaaaaaaaa$101'));
  const commands = (before: readonly string[] | undefined, after: readonly string[]) =>
    commandsIn(sectionsOf(reviewText(PROD, baked, { ...NO_SOURCES, releases: releasesWith(before, after) })));

  test('runs a new migration before the deploy', () => {
    const steps = commands(['0001-accounts'], ['0001-accounts', '0002-notes']);
    expect(steps.indexOf(MIGRATE('prod'))).toBe(2);
    expect(steps[3]).toMatch(/^npx cdk deploy prod-us-east-1-/);
  });

  test('is not repeated, and the Cassandra nodes that keep an older image are named', () => {
    const ring = [
      { ...FIXTURES['recorded-images'].ring[0], contentHash: 'b'.repeat(64), amis: { 'us-east-2': 'ami-0b000003' } },
      ...FIXTURES['recorded-images'].ring,
    ];
    const { environments, recorded: record, releases } = changedEnvironments({ 'recorded-images.ring': ring });
    const state = readRecordedStates(readEnvironments(environments, record, releases), process.cwd()).get('prod');
    expect(state).toEqual({ isCurrent: false, nodesBehind: [{ name: 'ring-7', newest: 'ami-0b000003' }] });
    const recorded = new Map([['prod', { nodesBehind: state?.nodesBehind ?? [], isCurrent: true }]]);
    const text = reviewText(PROD, baked, { ...NO_SOURCES, programs: ONE_FILE, recorded });
    expect(text).toContain('prod: the newest recorded images have this change.');
    expect(text).toContain('set `image` of ring-7 to ami-0b000003');
    expect(text).not.toContain('npm run release -- bake');
  });

  test('skips cluster migrate if there is no new migration', () =>
    expect(commands(['0001-accounts'], ['0001-accounts'])).not.toContain(MIGRATE('prod')));

  test("includes cluster migrate if the previous release's migrations are unknown", () =>
    expect(commands(undefined, ['0001-accounts'])).toContain(MIGRATE('prod')));
});

describe('a removed environment', () => {
  const review = (gone: string) => {
    const after = ALL.filter(({ environment }) => environment !== gone);
    return sectionsOf(reviewText(asSnapshots(ALL, after), after));
  };

  test('is destroyed from the base commit', () => {
    const sections = review('loadtest');
    expect(commandsIn(sections)).toEqual([
      'git switch --detach 453fd66f0a1b',
      'npm run synth',
      'npm run destroy -- loadtest',
      'git switch -',
    ]);
    expect(sections['How to deploy it']?.at(-2)).toBe(
      '# cdk deploy does not delete stacks that were removed from the app: until then loadtest runs and costs money',
    );
    expect(sections['Instances']?.join('\n')).toMatch(/dbwriter.*\(loadtest, both regions\): removed/);
    expect(sections['verdict']?.join('\n')).not.toContain('Could not compare');
  });

  test('that retains data is deleted stack by stack, importers first', () => {
    const deletions = commandsIn(review('prod')).filter((line) => line.includes(' delete-stack '));
    const place = (layer: string) => deletions.findIndex((line) => line.endsWith(` prod-us-east-1-${layer}`));
    expect(deletions).toHaveLength(PROD.length);
    expect(place('services')).toBeLessThan(place('data'));
    expect(place('data')).toBeLessThan(place('network'));
  });
});

test('a witness that is removed leaves the cluster first', () => {
  const sections = sectionsOf(
    reviewText(
      PROD,
      PROD.filter(({ region }) => region !== 'us-east-2'),
    ),
  );
  expect(sections['verdict']?.[0]).toMatch(/^\*\*This is a breaking change unless you follow the steps below\.\*\*/);
  expect(sections['Breaking changes']).toEqual([
    '- **EC2 Volume ring-7** (prod, us-east-2): loses its Cassandra node. Unless the node leaves the cluster before the deploy, the others count it as down and keep replicas on it. The steps below avoid this.',
  ]);
  expect(commandsIn(sections).slice(0, 3)).toEqual([
    'git switch --detach 453fd66f0a1b',
    'npx picl-idp ring remove prod --node ring-7',
    'git switch -',
  ]);
});

test('warns that moving the signing key to KMS invalidates every certificate', () => {
  const withBackend = (backend: string) =>
    changedStacks(PROD, 'prod-us-east-1-services', (template) =>
      editUserData(template, 'KeysignerTemplate', {
        from: 'KEYSIGNER_DOMAIN',
        to: `KEYSIGNER_BACKEND=${backend}\nKEYSIGNER_DOMAIN`,
      }),
    );
  expect(sectionsOf(reviewText(withBackend('memory'), withBackend('kms')))['Instance settings']).toEqual([
    '- keysigner: KEYSIGNER_BACKEND memory -> kms (prod, us-east-1): **this invalidates every certificate, since the new key was never published**',
  ]);
});
