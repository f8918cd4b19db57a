/** Tests the review's text for typical infrastructure changes. */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { type AssembledStack, stacksOf } from '../../../cli/topology/assembly.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { changedStacks, editUserData, idOf, resourceIn } from '../../support/topology/changed.ts';
import { type CHANGED, OAUTH_CLIENT } from './support/changes.ts';
import { NO_SOURCES, ONE_FILE, reviewText, sectionsOf } from './support/review-text.ts';
import { expectSoundPlan } from './support/sound-plan.ts';

const NOTHING_LOST = 'Nothing is permanently lost. Compared with `453fd66f0a1b`.';
const ROLLED = 'The deploy replaces them a few at a time without reducing capacity.';
const gate = (region: string) => [
  `npx picl-idp smoke-test prod --region ${region}`,
  `# continue only if no service alarm fires in ${region} within 6 minutes`,
];
const PROD = stacksOf(sharedStacks(), 'prod');
const LOADTEST = stacksOf(sharedStacks(), 'loadtest');
const OUTPUT_BYTES_MAX = 64_000_000;

const SYNTHESIZED = JSON.parse(
  execFileSync(process.execPath, ['test/cli/review/support/synthesize-changes.ts'], {
    env: { ...process.env, LC_ALL: 'C' },
    encoding: 'utf8',
    maxBuffer: OUTPUT_BYTES_MAX,
  }),
) as Readonly<Record<keyof typeof CHANGED, readonly AssembledStack[]>>;

/** Returns prod with one layer taken from `after`. */
function prodWith(layer: string, after: readonly AssembledStack[]): readonly AssembledStack[] {
  return PROD.map((stack) =>
    stack.layer === layer ? (after.find(({ name }) => name === stack.name) ?? stack) : stack,
  );
}

test('matches the example in docs/aws/review.md: larger webheads and smaller Cassandra volumes', () => {
  const [, example = ''] = /^````md\n([\s\S]*?)^````$/m.exec(readFileSync('docs/aws/review.md', 'utf8')) ?? [];
  // The page shows the sample prod, whose total cost and vCPUs differ from the fixture's. The total is tested elsewhere.
  const withoutSum = (text: string) => text.replace(/^(\| \*\*prod\*\*) \| \$[\d,]+ \| \$[\d,]+/m, '$1');
  expect(sectionsOf(withoutSum(reviewText(PROD, SYNTHESIZED.largerWebheads)))).toEqual({
    ...sectionsOf(withoutSum(example)),
    'May fail': [
      "- prod, us-east-1: Instances may need up to 91 vCPUs per region (previously 73). Check the account's EC2 quota with `npx picl-idp doctor prod`.",
      "- prod, us-west-2: Instances may need up to 82 vCPUs per region (previously 64). Check the account's EC2 quota with `npx picl-idp doctor prod`.",
    ],
    'Changed stacks': [
      '- Changed template: `prod-us-east-1-data`, `prod-us-east-1-services`, `prod-us-west-2-data`, `prod-us-west-2-services`',
    ],
    'How to deploy it': [
      'Fix the changes that cannot be deployed, then run `npx picl-idp review` again. The remaining changes deploy as follows:',
      '```sh',
      'npx picl-idp synth',
      'npx picl-idp doctor prod --prerequisites --fix',
      'npx cdk deploy --exclusively prod-us-east-1-services',
      ...gate('us-east-1'),
      'npx cdk deploy --exclusively prod-us-west-2-services',
      ...gate('us-west-2'),
      '```',
    ],
  });
  const quotaWarning = (text: string) =>
    sectionsOf(text)
      ['May fail']?.[0]?.split(': ')[1]
      ?.replace(/\d{2,}/g, 'N');
  expect(quotaWarning(example)).toBe(quotaWarning(reviewText(PROD, SYNTHESIZED.largerWebheads)));
  expect(reviewText(PROD, SYNTHESIZED.largerWebheads).split('## May fail')[0]).toBe(example.split('## May fail')[0]);
});

test("warns that the deploy policy may deny a secret's update, also if only the stack's tags change", () => {
  const described = changedStacks(PROD, 'prod-us-east-1-secrets', (template) => {
    resourceIn(template, 'AWS::SecretsManager::Secret', 'picl-idp/prod/sealing-keyring"').Properties['Description'] =
      'other';
  });
  const tagged = PROD.map((stack) => ({ ...stack, tags: { ...stack.tags, CostCenter: '4711' } }));
  expect([described, tagged].map((after) => sectionsOf(reviewText(PROD, after))['May fail'])).toEqual([
    [expect.stringMatching(/^- prod, us-east-1: A secret is updated, .*GetSecretValue.*"Updating a secret"/)],
    [expect.stringMatching(/: \d+ secrets are updated, /)],
  ]);
});

test('reports the capacity, quota and cost of a larger Auto Scaling group', () => {
  const sections = sectionsOf(reviewText(PROD, SYNTHESIZED.moreWebheads));
  expect(sections['verdict']).toEqual([NOTHING_LOST, 'Change in monthly cost: prod +$336.']);
  expect(sections['Instances']).toEqual([
    '- **webhead** (prod, both regions): at least 3 -> 6 instances, at most 9 -> 12 instances.',
  ]);
  expect(sections['May fail']).toEqual([
    "- prod, us-east-1: Instances may need up to 79 vCPUs per region (previously 73). Check the account's EC2 quota with `npx picl-idp doctor prod`.",
    "- prod, us-west-2: Instances may need up to 70 vCPUs per region (previously 64). Check the account's EC2 quota with `npx picl-idp doctor prod`.",
  ]);
  expect(sections['Monthly cost']?.at(-1)).toBe('| webheads: 6 c7g.large -> 12 c7g.large | $336 | $672 | +$336 |');
  expect(sections['How to deploy it']).toEqual([
    '`npx picl-idp deploy prod` runs these steps in about 43 min:',
    '```sh',
    'npx picl-idp synth',
    'npx picl-idp doctor prod --prerequisites --fix',
    'npx cdk deploy --exclusively prod-us-east-1-services prod-us-east-1-monitoring',
    ...gate('us-east-1'),
    'npx cdk deploy --exclusively prod-us-west-2-services prod-us-west-2-monitoring',
    ...gate('us-west-2'),
    '```',
  ]);
});

describe('Availability Zones', () => {
  test('adding one spreads instances to it and is not rejected', () => {
    const sections = sectionsOf(reviewText(LOADTEST, SYNTHESIZED.moreZones));
    expect(sections['verdict']).toEqual([NOTHING_LOST, 'Change in monthly cost: loadtest +$7.']);
    expect(sections['Instances']).toEqual([
      '- **dbwriter, generator, keysigner, mail-sink, tokenserver, webhead** (loadtest, us-east-1): also in us-east-1d.',
    ]);
    expect(sections).not.toHaveProperty('Rejected by AWS');
  });

  test('removing one first deploys the stacks that use its subnets', () => {
    const sections = sectionsOf(reviewText(SYNTHESIZED.moreZones, LOADTEST));
    expect(sections['Rejected by AWS']).toHaveLength(1);
    expect(sections['Rejected by AWS']?.[0]).toMatch(
      /^- \*\*stack `network`\*\* \(loadtest, us-east-1\): removes an export that stacks .*`services`.* import\. .* The steps below avoid this\.$/,
    );
    const deploys = sections['How to deploy it']?.filter((line) => line.startsWith('npx cdk deploy'));
    expect(deploys).toEqual([
      'npx cdk deploy --exclusively loadtest-us-east-1-peering',
      expect.stringContaining(' loadtest-us-east-1-services'),
      'npx cdk deploy --exclusively loadtest-us-east-1-network',
    ]);
  });
});

test('rejects reordered regions, which would move singleton resources', () => {
  const sections = sectionsOf(reviewText(PROD, SYNTHESIZED.otherOrder));
  expect(sections['verdict']?.[0]).toMatch(
    /^\*\*This cannot be deployed to prod: AWS will reject it\.\*\* \*\*Stateful resources are permanently lost/,
  );
  expect(sections['Rejected by AWS']?.[0]).toMatch(
    /^- \*\*SecretsManager Secret .* and \d+ more\*\* \(prod, us-west-2\): reuses a name from `prod-us-east-1-secrets`\. .* Keep us-east-1 as the first region/,
  );
  expect(sections['How to deploy it']).toEqual([
    'Fix the changes that cannot be deployed, then run `npx picl-idp review` again.',
  ]);
});

test('a new service AMI replaces service instances region by region, but no Cassandra node', () => {
  const text = JSON.stringify(PROD).replace(/ami-0000000000000a([ef])01/g, 'ami-0aaaaaaaaaaaaaa$101');
  const sections = sectionsOf(reviewText(PROD, JSON.parse(text)));
  expect(sections['Instances']).toEqual([
    '- **log-router-1, log-router-2** (prod, both regions): new AMI. The deploy terminates each instance before it launches the replacement.',
    `- **dbwriter, keysigner, tokenserver, webhead** (prod, both regions): new AMI. ${ROLLED}`,
    `- **syncstorage** (prod, us-east-1): new AMI. ${ROLLED}`,
  ]);
  expect(sections['How to deploy it']?.slice(4, -1)).toEqual([
    'npx picl-idp sync migrate prod',
    'npx cdk deploy --exclusively prod-us-east-1-logs prod-us-east-1-services prod-us-east-1-sync',
    ...gate('us-east-1'),
    'npx cdk deploy --exclusively prod-us-west-2-logs prod-us-west-2-services',
    ...gate('us-west-2'),
  ]);
});

test('resizing a Cassandra node grows its volume in place and requires ring roll', () => {
  const sections = sectionsOf(reviewText(PROD, prodWith('data', SYNTHESIZED.oneInEachLayer)));
  expect(sections['May fail']).toEqual([
    '- prod, both regions: The volumes of ring-1 … ring-6 are modified in place. EC2 rejects this if a volume was modified within the last six hours.',
  ]);
  expect(sections['Instances']).toEqual([
    '- **ring-1 … ring-6** (prod, both regions): m7g.xlarge -> r7g.xlarge. A deploy never restarts a Cassandra node: the change takes effect when an operator runs the `picl-idp ring` command below.',
  ]);
  expect(sections['Also changed']).toEqual(['- EC2 Volume ring-1 … ring-6 (prod, both regions): Size 200 -> 400']);
  expect(sections['How to deploy it']?.[0]).toMatch(/^`npx picl-idp deploy prod --defer-restarts` runs /);
  expect(sections['How to deploy it']?.slice(-3, -1)).toEqual([
    'npx picl-idp ring roll prod',
    '# this replaces the instances of ring-1 … ring-6, one at a time',
  ]);
});

test('reports a changed setting by name', () => {
  const after = changedStacks(PROD, 'prod-us-east-1-services', (template) =>
    editUserData(template, 'prod keysigner', { from: 'KEYSIGNER_PORT=8443', to: 'KEYSIGNER_PORT=8444' }),
  );
  const sections = sectionsOf(reviewText(PROD, after));
  expect(sections['Instance settings']).toEqual(['- keysigner: KEYSIGNER_PORT 8443 -> 8444 (prod, us-east-1)']);
  expect(Object.keys(sections)).toEqual([
    'verdict',
    'Instances',
    'Instance settings',
    'Changed stacks',
    'How to deploy it',
  ]);
});

test('reports a new OAuth client', () => {
  const sections = sectionsOf(reviewText(PROD, prodWith('services', SYNTHESIZED.oneInEachLayer)));
  expect(sections['Instance settings']).toEqual([
    `- webhead: WEBHEAD_OAUTH_CLIENTS is new: \`${JSON.stringify([OAUTH_CLIENT])}\` (prod, both regions)`,
  ]);
});

test('a new alarm email address must confirm its subscription', () => {
  const sections = sectionsOf(reviewText(PROD, prodWith('monitoring', SYNTHESIZED.oneInEachLayer)));
  expect(sections['verdict']).toEqual([NOTHING_LOST]);
  expect(sections).not.toHaveProperty('Rejected by AWS');
  expect(sections['Lost or replaced']).toEqual([
    '- 3 SNS Subscription, 1 Budgets Budget (prod, all regions): replaced. Nothing is lost.',
  ]);
  expect(sections['How to deploy it']?.at(-2)).toBe(
    '# oncall@example.org gets a confirmation email from AWS for each region, and receives no alarms until it is confirmed. The link expires after 48 hours',
  );
});

test('a new public DNS name requires recreating the monitoring stacks, which import its certificates', () => {
  const sections = sectionsOf(reviewText(PROD, SYNTHESIZED.otherName));
  expect(sections['verdict']?.[0]).toMatch(
    /^\*\*AWS will reject this change unless you follow the steps below\.\*\* \*\*Stateful resources are permanently lost/,
  );
  expect(sections['Lost or replaced']?.[0]).toBe(
    '- **Route53 RecordSet accounts.idp.example.org, us-east-1.accounts.idp.example.org, us-west-2.accounts.idp.example.org** (prod, both regions): replaced, because of Name. Lost: access for clients that use this DNS name.',
  );
  expect(sections['Rejected by AWS']).toEqual([
    '- **stack `services`** (prod, both regions): replaces an export that stack `monitoring` imports. CloudFormation cannot update an export while a deployed stack imports it. The steps below avoid this.',
  ]);
  expect(sections['Instance settings']).toContain(
    '- keysigner: KEYSIGNER_ISSUER https://accounts.idp.example.org -> https://login.idp.example.org (prod, both regions)',
  );
  expectInOrder(sections['How to deploy it'], [
    /delete-stack .* prod-us-west-2-monitoring$/,
    /^npx cdk deploy .*prod-us-west-2-monitoring/,
  ]);
});

test('deletes a removed generators stack after deploying its importers and before removing its subnets', () => {
  const sections = sectionsOf(reviewText(LOADTEST, SYNTHESIZED.noGenerators));
  expect(sections['Rejected by AWS']?.[0]).toMatch(
    /^- \*\*stack `network`\*\* \(loadtest, us-east-1\): removes an export that/,
  );
  expect(sections['Instances']).toContain('- **generator, mail-sink** (loadtest, us-east-1): removed.');
  expect(sections['Instance settings']).toContain(
    '- dbwriter: DBWRITER_MAIL_TRANSPORT smtp -> ses (loadtest, both regions)',
  );
  expect(sections['Network access']).toContain(
    '- load generator instances -> mail sink load balancer, port 8025: reading test emails (loadtest: us-east-1)',
  );
  expect(sections['IAM permissions']).toContain('- load generators is gone (loadtest, us-east-1)');
  expectInOrder(sections['How to deploy it'], [
    /^npx cdk deploy .*-services/,
    /delete-stack .* loadtest-us-east-1-generators$/,
    /^npx cdk deploy --exclusively loadtest-us-east-1-network$/,
  ]);
});

test('switching to recorded images replaces the instances before deleting the images stack', () => {
  const sections = sectionsOf(reviewText(LOADTEST, SYNTHESIZED.recordedImages));
  expect(sections['Instances']?.join('\n')).toMatch(
    /webhead\*\* \(loadtest, both regions\): new AMI.* The deploy replaces/,
  );
  expectInOrder(sections['How to deploy it'], [
    /^npx cdk deploy .*-services/,
    /smoke-test loadtest --region us-west-2$/,
    /delete-stack .* loadtest-us-east-1-images$/,
    /^npx cdk deploy .*-network/,
  ]);
});

test.each(['moreWebheads', 'otherName', 'oneInEachLayer', 'moreZones', 'noGenerators', 'recordedImages'] as const)(
  'the steps for %s, and for its reversal, deploy each changed stack once and after what it needs',
  (change) => {
    const changed = SYNTHESIZED[change];
    const original = changed[0]?.environment === 'prod' ? PROD : LOADTEST;
    expectSoundPlan(original, changed);
    expectSoundPlan(changed, original);
  },
);

function expectInOrder(lines: readonly string[] = [], patterns: readonly RegExp[]): void {
  const indexes = patterns.map((pattern) => lines.findIndex((line) => pattern.test(line)));
  expect(indexes).not.toContain(-1);
  expect(indexes).toEqual(indexes.toSorted((left, right) => left - right));
}

test('reports a removed resource with a Retain policy as left behind, not lost', () => {
  const text = reviewText(
    PROD,
    changedStacks(PROD, 'prod-us-east-1-secrets', (template) => {
      delete template.Resources[idOf(template, 'AWS::SecretsManager::Secret', 'picl-idp/prod/idp-key-set')];
    }),
  );
  expect(sectionsOf(text)['verdict']).toEqual([NOTHING_LOST, 'Change in monthly cost: prod -$1.']);
  expect(sectionsOf(text)['Lost or replaced']).toEqual([
    '- **SecretsManager Secret picl-idp/prod/idp-key-set** (prod, us-east-1): left behind. It stays in the account with its data, is billed until you delete it, and its name may conflict with a later deploy.',
  ]);
});

test('reports that nothing changed', () => {
  expect(reviewText(PROD, PROD)).toBe(
    '# What this change does\n\nNo template changes. Compared with `453fd66f0a1b`.\n',
  );
});

describe("a setting's default", () => {
  const changed = (before: string | undefined, after: string) => {
    const all = sharedStacks();
    const release = (level: string | undefined) => () =>
      level === undefined ? {} : { settings: { webhead: { WEBHEAD_LOG_LEVEL: { default: level } } } };
    const releases = { before: release(before), after: release(after) };
    return sectionsOf(reviewText(all, all, { ...NO_SOURCES, programs: ONE_FILE, releases }))['Instance settings'];
  };

  test('is reported when it changes, even though no template does', () => {
    expect(changed('info', 'debug')).toEqual([
      '- webhead: WEBHEAD_LOG_LEVEL info -> debug (loadtest and prod, both regions)',
    ]);
  });

  test('is not reported if it is unchanged or unknown in the base commit', () => {
    expect(changed('info', 'info')).toBeUndefined();
    expect(changed(undefined, 'info')).toBeUndefined();
  });
});

test('a changed deploy policy is uploaded first', () => {
  const sources = { ...NO_SOURCES, isMysqlPolicyChanged: true };
  expect(sectionsOf(reviewText(PROD, SYNTHESIZED.moreWebheads, sources))['How to deploy it']?.slice(1, 4)).toEqual([
    '```sh',
    'npx picl-idp deploy-policy --upload prod',
    'npx picl-idp synth',
  ]);
});
