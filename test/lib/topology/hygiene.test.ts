/** Tests that no template contains floating versions, custom resources, secret values or overly broad policies. */

import { describe, expect, test } from '@jest/globals';
import {
  type AssembledStack,
  asArray,
  asObject,
  resourcesOf,
  stacksOf,
  type TemplateValue,
} from '../../../cli/topology/assembly.ts';
import { readResourcePolicies, readRoles, type Statement } from '../../../cli/topology/roles.ts';
import { createValueResolver } from '../../../cli/topology/values.ts';
import recorded from '../../fixtures/regions/recorded-images.json' with { type: 'json' };
import { OTHER_RELEASE, projectStacks, sharedStacks, sharedTopology } from '../../support/topology/assembly.ts';
import { changedStacks, type Draft, resourceIn } from '../../support/topology/changed.ts';

const all = sharedStacks();

/** Yields every string in a template with its path. */
function* textsIn(value: TemplateValue | undefined, path = ''): Generator<readonly [string, string]> {
  if (typeof value === 'string') yield [path, value];
  else if (Array.isArray(value))
    for (const [index, one] of asArray(value).entries()) yield* textsIn(one, `${path}/${index}`);
  else for (const [key, one] of Object.entries(asObject(value))) yield* textsIn(one, `${path}/${key}`);
}

const texts = (stacks: readonly AssembledStack[], wanted: RegExp) =>
  stacks.flatMap(({ name, template }) =>
    [...textsIn(template.Resources as unknown as TemplateValue, name)]
      .filter(([, text]) => wanted.test(text))
      .map(([path]) => path),
  );

/**
 * Finds floating references such as `latest`. A launch template's `LatestVersionNumber` is allowed, because only a
 * deploy changes it.
 */
const floatingReferences = (stacks: readonly AssembledStack[]) =>
  texts(stacks, /latest|\$LATEST|\$Default/i).filter((path) => !path.endsWith('/Version/Fn::GetAtt/1'));
const ofTypes = (stacks: readonly AssembledStack[], type: RegExp) =>
  resourcesOf(stacks)
    .filter(({ resource }) => type.test(resource.Type))
    .map(({ stack, id }) => `${stack.name}/${id}`);
const secretValues = (stacks: readonly AssembledStack[]) => [
  ...resourcesOf(stacks, 'AWS::SecretsManager::Secret')
    .filter(
      ({ resource }) =>
        'SecretString' in (resource.Properties ?? {}) || 'GenerateSecretString' in (resource.Properties ?? {}),
    )
    .map(({ stack, id }) => `${stack.name}/${id}`),
  ...texts(stacks, /-----BEGIN|AKIA[A-Z0-9]{16}|"(kty|private_?key)"/i),
  // RDS never returns the master password, so that dynamic reference discloses nothing.
  ...texts(stacks, /\{\{resolve:secretsmanager/i).filter(
    (path) => !/\/Properties\/MasterUserPassword(\/|$)/.test(path),
  ),
];
/** In a KMS key policy or an endpoint policy, `*` with such a condition means the principals of those accounts. */
const isForNamedAccounts = ({ conditions }: Statement) =>
  conditions.some(
    ({ operator, key }) => operator === 'StringEquals' && ['kms:CallerAccount', 'aws:PrincipalAccount'].includes(key),
  );
const openPolicies = (stacks: readonly AssembledStack[]) => {
  const values = createValueResolver(stacks);
  const statements = [
    ...readRoles(stacks, values).map(({ key, trusted }) => ({ name: key, statements: trusted })),
    ...readResourcePolicies(stacks, values).map(({ stack, id, statements: own }) => ({
      name: `${stack.name}/${id}`,
      statements: own,
    })),
  ];
  return statements.flatMap(({ name, statements: own }) =>
    own
      .filter(({ effect, principals }) => effect !== 'Deny' && principals.some((one) => one.includes('*')))
      .filter((statement) => !isForNamedAccounts(statement))
      .map(() => name),
  );
};
const openRoles = (stacks: readonly AssembledStack[]) =>
  readRoles(stacks, createValueResolver(stacks)).flatMap(({ key, statements }) =>
    statements.filter(({ actions }) => actions.some((action) => /(^|:)\*$/.test(action))).map(() => key),
  );

describe.each([
  ['the fixture environments', all],
  ['regions/ (on failure, change the listed resources in lib/ or the values that they get)', projectStacks()],
])('in %s', (_, stacks) => {
  test('every image, version and parameter is pinned', () => expect(floatingReferences(stacks)).toEqual([]));

  test('there are no custom resources or Lambda functions', () =>
    expect(
      ofTypes(stacks, /^(Custom::|AWS::CloudFormation::(CustomResource|Macro)|AWS::Lambda::|AWS::Serverless)/),
    ).toEqual([]));

  test('templates contain no secret values', () => expect(secretValues(stacks)).toEqual([]));

  test('only Deny statements have an unrestricted wildcard principal', () => expect(openPolicies(stacks)).toEqual([]));

  test('no role has a service-wide wildcard action', () => expect(openRoles(stacks)).toEqual([]));

  test('there are no EC2 key pairs or IAM users', () =>
    expect(ofTypes(stacks, /^AWS::(EC2::KeyPair|IAM::(User|AccessKey|Group))$/)).toEqual([]));
});

describe('images', () => {
  const { machines } = sharedTopology('prod');

  test('in prod every image is a literal id', () => {
    expect(machines.length).toBeGreaterThan(0);
    expect(machines.filter(({ imageId }) => !/^ami-[0-9a-f]{8,17}$/.test(imageId))).toEqual([]);
  });

  test('in dev and loadtest every image is referenced by its content hash', () => {
    const named = [...sharedTopology('dev').machines, ...sharedTopology('loadtest').machines].map(
      ({ imageId }) => imageId,
    );
    expect(named.length).toBeGreaterThan(0);
    expect(named.filter((id) => !/^resolve:ssm:\/[a-z/-]+\/[0-9a-f]{64}$/.test(id))).toEqual([]);
  });

  test('in prod no Cassandra node uses a service image', () => {
    const services = recorded.service.flatMap(({ amis }) => Object.values(amis));
    const ring = machines.filter(({ role }) => role === 'ring-node').map(({ imageId }) => imageId);
    expect(ring).toHaveLength(7);
    expect(ring.filter((id) => services.includes(id))).toEqual([]);
  });

  test('a new release changes deploy-baked images but no resource of prod, which uses recorded images', () => {
    const other = sharedStacks(OTHER_RELEASE);
    const changed = all.filter(({ name, template }) => {
      const after = other.find((stack) => stack.name === name)?.template;
      return JSON.stringify(after?.Resources) !== JSON.stringify(template.Resources);
    });
    expect(changed.filter(({ environment }) => environment === 'prod')).toEqual([]);
    expect(changed.map(({ name }) => name)).toContain('loadtest-us-east-1-services');
  });
});

describe('the checks detect', () => {
  const changed = (name: string, change: (template: Draft) => void) => changedStacks(all, name, change);

  test('an unpinned image', () =>
    expect(
      floatingReferences(
        changed('prod-us-east-1-services', (template) => {
          const launch = resourceIn(template, 'AWS::EC2::LaunchTemplate', 'prod webhead').Properties[
            'LaunchTemplateData'
          ];
          Object.assign(launch as object, { ImageId: '{{resolve:ssm:/aws/service/ami-amazon-linux-latest/al2023}}' });
        }),
      ),
    ).toEqual([expect.stringMatching(/ImageId$/)]));

  test('a secret with a value', () =>
    expect(
      secretValues(
        changed('prod-us-east-1-secrets', (template) => {
          resourceIn(template, 'AWS::SecretsManager::Secret', 'sealing-keyring').Properties['GenerateSecretString'] =
            {};
        }),
      ),
    ).toHaveLength(1));

  test('a KMS key policy that allows any principal, while ignoring Deny statements', () => {
    const open = changed('prod-us-east-1-data', (template) => {
      const { KeyPolicy: policy } = resourceIn(template, 'AWS::KMS::Key', 'disks and backups').Properties as {
        KeyPolicy: { Statement: { Principal: unknown }[] };
      };
      const [statement] = policy.Statement;
      if (statement !== undefined) statement.Principal = { AWS: '*' };
    });
    expect(openPolicies(stacksOf(open, 'prod'))).toEqual([expect.stringMatching(/^prod-us-east-1-data\/RingKey/)]);
  });

  test('a Lambda function', () =>
    expect(
      ofTypes(
        changed('prod-us-east-1-edge', (template) => {
          template.Resources['Helper'] = { Type: 'AWS::Lambda::Function', Properties: {} };
        }),
        /^AWS::Lambda::/,
      ),
    ).toEqual(['prod-us-east-1-edge/Helper']));
});
