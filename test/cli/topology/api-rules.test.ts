/** Violates each rule of AWS's APIs with one of our templates, and checks that the unchanged templates pass. */

import { expect, test } from '@jest/globals';
import { API_RULE_NAMES } from '../../../cli/topology/api-rule-names.ts';
import { API_RULES, explainViolations, findViolations } from '../../../cli/topology/api-rules.ts';
import { type AssembledStack, resourcesOf } from '../../../cli/topology/assembly.ts';
import { hardenedStacks, sharedStacks, stackNamed } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const STACKS = [...sharedStacks(), ...hardenedStacks()];
const READ_OUTPUT = '{"Fn::GetStackOutput":{"StackName":"other","OutputName":"Address"}}';
const TAGS = JSON.stringify(Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`key${index}`, 'a'])));

/** The rule, the stack, a text in it, and its replacement. */
const EXAMPLES = [
  ['topic-policy-sids', 'dev-us-east-1-box', /"Sid":"\d",/g, ''],
  ['topic-policy-sids', 'prod-us-east-2-monitoring', '"Sid":"1"', '"Sid":"0"'],
  ['refresh-needs-ami-id', 'loadtest-us-east-1-services', /\{\{(resolve:ssm:[^}]+)\}\}/g, '$1'],
  ['rolling-update-size', 'dev-us-east-1-box', '"MinInstancesInService":0', '"MinInstancesInService":1'],
  ['stack-output-position', 'dev-us-east-1-box', '"set -eu"', READ_OUTPUT],
  ['stack-output-position', 'prod-us-east-1-network', '"Outputs":{', `$&"Copy":{"Value":${READ_OUTPUT}},`],
  ['user-data-references', 'dev-us-east-1-box', 'BOX_PORT=9000', 'BOX_PORT={{resolve:ssm:/port}}'],
  ['document-name', 'prod-us-east-1-data', '"Name":"prod-ring-configuration"', '"Name":"awsprod-ring-configuration"'],
  ['security-group-name', 'dev-us-east-1-box', '"name":"dev-', '"name":"sg-'],
  ['identity-tags', 'dev-us-east-1-box', '"EmailIdentity":', '"Tags":[{"Key":"picl-idp:layer","Value":"box"}],$&'],
  ['build-instance-tags', 'dev-us-east-1-box', '"ResourceTags":{', `"ResourceTags":${TAGS.slice(0, -1)},`],
  ['vault-policy-actions', 'hardened-us-east-1-data', /"backup:CopyIntoBackupVault"/g, '"backup:*"'],
  ['global-cluster-version', 'hardened-us-east-1-mysql', 'aurora.8.4.7', 'aurora.8.4.8'],
] as const;

function edited(name: string, from: string | RegExp, to: string): AssembledStack {
  return JSON.parse(JSON.stringify(stackNamed(name, STACKS)).replace(from, to));
}

const violatedRules = (stacks: readonly AssembledStack[]) => [
  ...new Set(findViolations(stacks, API_RULES).map(({ rule }) => rule.name)),
];

test('our templates violate no rule', () => expect(violatedRules(STACKS)).toEqual([]));

test.each(EXAMPLES)('%s fails for %s with %s replaced', (rule, name, from, to) =>
  expect(violatedRules([edited(name, from, to)])).toEqual([rule]),
);

test('every rule has an example', () => expect([...new Set(EXAMPLES.map(([rule]) => rule))]).toEqual(API_RULE_NAMES));

test('the error names the resource, the source and the option that skips the rule', () => {
  const stacks = [edited('prod-us-east-2-monitoring', /"Sid":"\d",/g, '')];
  expect(explainViolations(stacks, { skipped: [] })).toMatch(
    /prod-us-east-2-monitoring\/TopicPolicy\w+: every statement .* \(https:\S+\)\n.*--skip-check topic-policy-sids$/,
  );
  expect(explainViolations(stacks, { skipped: ['topic-policy-sids'] })).toBeUndefined();
});

test('an upgraded global database is rejected only if the deploy has to create it', () => {
  const stacks = [edited('hardened-us-east-1-mysql', 'aurora.8.4.7', 'aurora.8.4.8')];
  expect(explainViolations(stacks, { skipped: [] })).toBeUndefined();
  expect(explainViolations(stacks, { skipped: [], deployed: stacks })).toBeUndefined();
  expect(explainViolations(stacks, { skipped: [], deployed: [] })).toContain('Remove mysql.initialEngineVersion');
});

test('a name that SSM reserves gets a prefix on its document, also with tags', () => {
  const stacks = stacksAfter({ 'prod.name': 'awsprod', 'prod.tags': { team: 'identity' } }, 'awsprod');
  expect(violatedRules(stacks)).toEqual([]);
  expect(resourcesOf(stacks, 'AWS::SSM::Document').map(({ resource }) => resource.Properties?.['Name'])).toContain(
    'picl-idp-awsprod-ring-configuration',
  );
});
