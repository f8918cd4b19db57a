/** Tests certificate signing keys in KMS (prod, in these tests) and in memory (loadtest). */

import { describe, expect, test } from '@jest/globals';
import { declaredSecrets } from '../../../cli/aws/secrets/declared-secrets.ts';
import { monthlyCost } from '../../../cli/cost/lines.ts';
import { priceEnvironment } from '../../../cli/cost/price-environment.ts';
import {
  type AssembledStack,
  asArray,
  asObject,
  resourcesOf,
  type StackResource,
  stacksOf,
} from '../../../cli/topology/assembly.ts';
import { readTopology } from '../../../cli/topology/model.ts';
import { readResourcePolicies } from '../../../cli/topology/roles.ts';
import { createValueResolver } from '../../../cli/topology/values.ts';
import { endpointsOf } from '../../../lib/model/endpoints.ts';
import type { IdpKeys } from '../../../lib/secrets/idp-keys.ts';
import { keysignerPlan } from '../../../lib/services/keysigner.ts';
import { SecretsStack } from '../../../lib/stacks/secrets-stack.ts';
import { type Environments, readEnvironments } from '../../../regions/environments.ts';
import type { Environment } from '../../../regions/schema.ts';
import { permissionsPage } from '../../../tools/docs/permissions-page.ts';
import { matchesWildcard } from '../../../tools/rehearse/aws/conditions.ts';
import { PRICED_MIX } from '../../fixtures/priced-mix.ts';
import { type Changes, changedEnvironments } from '../../regions/changed-environments.ts';
import { emptyApp } from '../../support/construct-stack.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { roleOf, servicesCalled } from '../../support/topology/calls.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const IDP_1 = 'alias/picl-idp/prod/idp-1';
const IDP_2 = 'alias/picl-idp/prod/idp-2';
const REGIONS = ['us-east-1', 'us-west-2'];

const keysInKms = (keys: readonly string[], published: readonly string[]): Changes => ({
  'prod.shape.twoRegions.idpKeysInKms': { keys, published },
});

function withKeys(keys: readonly string[], published: readonly string[]): Environments {
  const { environments, recorded, releases } = changedEnvironments(keysInKms(keys, published));
  return readEnvironments(environments, recorded, releases);
}

function named({ environments }: Environments, name: string): Environment {
  const environment = environments.find((one) => one.name === name);
  if (environment === undefined) throw new RangeError(`there is no environment ${name}`);
  return environment;
}

const chosen = withKeys(['idp-1', 'idp-2'], ['idp-1', 'idp-2']);
const prod = stacksAfter(keysInKms(['idp-1', 'idp-2'], ['idp-1', 'idp-2']), 'prod');
const loadtest = stacksOf(sharedStacks(), 'loadtest');
const propertyOf = ({ resource }: StackResource, name: string) => resource.Properties?.[name];
const signingKeys = (stacks: readonly AssembledStack[]) => [
  ...resourcesOf(stacks, 'AWS::KMS::Key').filter((key) => propertyOf(key, 'KeyUsage') === 'SIGN_VERIFY'),
  ...resourcesOf(stacks, 'AWS::KMS::ReplicaKey'),
];
const endpointsIn = (stacks: readonly AssembledStack[], service: string) =>
  resourcesOf(stacks, 'AWS::EC2::VPCEndpoint')
    .filter((endpoint) => String(propertyOf(endpoint, 'ServiceName')).endsWith(`.${service}`))
    .map(({ stack }) => stack.name);
const readsKeySet = (stacks: readonly AssembledStack[]) =>
  stacks.filter(({ template }) => JSON.stringify(template).includes('idp-key-set')).map(({ name }) => name);

/** Returns the role statements that allow an action, including through wildcards. */
function allowing(stacks: readonly AssembledStack[], action: string) {
  const isMatch = (pattern: string) => matchesWildcard(pattern.toLowerCase(), action.toLowerCase());
  return readTopology(stacks).roles.flatMap(({ description, stack, statements }) =>
    statements
      .filter(({ effect, actions }) => effect === 'Allow' && actions.some(isMatch))
      .map(({ actions, resources, conditions }) => ({
        role: description,
        region: stack.region,
        actions,
        resources,
        conditions: Object.fromEntries(conditions.map(({ operator, key, values }) => [`${operator} ${key}`, values])),
      })),
  );
}

const readersOf = (stacks: readonly AssembledStack[], secret: string) =>
  allowing(stacks, 'secretsmanager:GetSecretValue')
    .filter(({ resources }) => resources.some((arn) => arn.includes(secret)))
    .map(({ role }) => role);

describe('with the key in KMS', () => {
  test('each key is created in the primary region and replicated to the other, and both are retained', () => {
    const kept = { DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' };
    const origin = { KeySpec: 'RSA_2048', KeyUsage: 'SIGN_VERIFY', MultiRegion: true };
    const found = signingKeys(prod).map(({ stack, resource }) => ({ stack: stack.name, ...resource }));
    expect(found).toMatchObject([
      { stack: 'prod-us-east-1-secrets', ...kept, Properties: origin },
      { stack: 'prod-us-east-1-secrets', ...kept, Properties: origin },
      { stack: 'prod-us-west-2-data', Type: 'AWS::KMS::ReplicaKey', ...kept },
      { stack: 'prod-us-west-2-data', Type: 'AWS::KMS::ReplicaKey', ...kept },
    ]);
  });

  test('a replica refers to its primary key without a stack export', () => {
    const origins = resourcesOf(prod, 'AWS::KMS::ReplicaKey').map((replica) => propertyOf(replica, 'PrimaryKeyArn'));
    const from = { StackName: 'prod-us-east-1-secrets', Region: 'us-east-1' };
    expect(origins).toEqual([
      { 'Fn::GetStackOutput': { ...from, OutputName: expect.stringContaining('Idp1') } },
      { 'Fn::GetStackOutput': { ...from, OutputName: expect.stringContaining('Idp2') } },
    ]);
    const west = prod.find(({ name }) => name === 'prod-us-west-2-data');
    expect(west?.dependencies).toContain('prod-us-east-1-secrets');
  });

  test('each key has the same alias in both regions, created before the keysigners', () => {
    const aliases = resourcesOf(prod, 'AWS::KMS::Alias')
      .filter((alias) => String(propertyOf(alias, 'AliasName')).includes('/idp-'))
      .map((alias) => `${alias.stack.name} ${propertyOf(alias, 'AliasName')}`);
    expect(aliases).toEqual([
      `prod-us-east-1-secrets ${IDP_1}`,
      `prod-us-east-1-secrets ${IDP_2}`,
      `prod-us-west-2-data ${IDP_1}`,
      `prod-us-west-2-data ${IDP_2}`,
    ]);
    const services = prod.find(({ name }) => name === 'prod-us-west-2-services');
    expect(services?.dependencies).toEqual(expect.arrayContaining(['prod-us-east-1-secrets', 'prod-us-west-2-data']));
  });

  test("key policies only delegate to the account's IAM policies", () => {
    const statements = signingKeys(prod).flatMap((key) => asArray(asObject(propertyOf(key, 'KeyPolicy'))['Statement']));
    expect(statements.map((statement) => asObject(statement)['Principal'])).toEqual(
      Array.from({ length: 4 }, () => ({ AWS: 'arn:aws:iam::333333333333:root' })),
    );
  });

  test('only keysigners can sign, and only with these keys and one algorithm', () =>
    expect(allowing(prod, 'kms:Sign')).toEqual(
      REGIONS.map((region) => ({
        role: `keysigner machines of prod in ${region}`,
        region,
        actions: ['kms:Sign'],
        resources: [`arn:aws:kms:${region}:333333333333:key/mrk-*`],
        conditions: {
          'ForAnyValue:StringEquals kms:ResourceAliases': [IDP_1, IDP_2],
          'StringEquals kms:SigningAlgorithm': ['RSASSA_PKCS1_V1_5_SHA_256'],
          'StringEquals kms:MessageType': ['DIGEST'],
        },
      })),
    ));

  test('keysigners can fetch only these public keys, and no role can change aliases or key policies', () => {
    expect(allowing(prod, 'kms:GetPublicKey').map(({ role, conditions }) => [role, conditions])).toEqual(
      REGIONS.map((region) => [
        `keysigner machines of prod in ${region}`,
        { 'ForAnyValue:StringEquals kms:ResourceAliases': [IDP_1, IDP_2] },
      ]),
    );
    for (const action of ['kms:CreateAlias', 'kms:UpdateAlias', 'kms:PutKeyPolicy', 'kms:ReplicateKey'])
      expect(allowing(prod, action)).toEqual([]);
  });

  test('the permissions page lists the signing permission and the key policies', () => {
    const policies = readResourcePolicies(prod, createValueResolver(prod));
    expect(policies.filter(({ resource }) => resource.Type === 'AWS::KMS::ReplicaKey')).toHaveLength(2);
    const sections = permissionsPage({ prod: readTopology(prod) }).split('\n### ');
    const aliases = '`kms:ResourceAliases` has `alias/picl-idp/ENV/idp-1` or `alias/picl-idp/ENV/idp-2`';
    const way = '`kms:SigningAlgorithm` is `RSASSA_PKCS1_V1_5_SHA_256`<br>and `kms:MessageType` is `DIGEST`';
    const signing = `| Allow | \`kms:Sign\` | \`any multi-Region key\` | ${aliases}<br>and ${way} |  |`;
    expect(sections.filter((one) => one.includes('`kms:Sign`')).map((one) => one.split('\n')[0])).toEqual([
      'keysigner instances',
    ]);
    expect(sections.find((one) => one.startsWith('keysigner instances'))?.split('\n')).toContain(signing);
    const titles = sections.map((one) => one.split('\n')[0]);
    expect(titles.filter((title) => title?.startsWith('KMS key for certificates'))).toEqual([
      'KMS key for certificates of ENV: idp-1',
      'KMS key for certificates of ENV: idp-2',
    ]);
  });

  test('there is no secret for certificate keys, but there is one for access token keys', () => {
    expect(readsKeySet(loadtest)).toContain('loadtest-us-west-2-services');
    expect(readsKeySet(prod)).toEqual([]);
    const keySets = declaredSecrets(named(chosen, 'prod')).filter(({ kind }) => kind === 'key-set');
    expect(keySets.map(({ shortName }) => shortName)).toEqual(['token-key-set']);
    expect(readersOf(prod, 'token-key-set')).toEqual(
      REGIONS.map((region) => `keysigner machines of prod in ${region}`),
    );
  });

  test('keysigners reach KMS through a VPC endpoint in each serving region', () => {
    expect(endpointsIn(prod, 'kms')).toEqual(['prod-us-east-1-network', 'prod-us-west-2-network']);
    const topology = readTopology(prod);
    const calling = topology.machines
      .filter((machines) => servicesCalled(roleOf(topology, machines)).includes('kms'))
      .map(({ role }) => role);
    expect(calling).toEqual(['keysigner', 'keysigner']);
    const rows = endpointsOf(named(chosen, 'prod')).filter(({ service }) => service === 'kms');
    expect(rows.map(({ roles }) => roles)).toEqual([['keysigner']]);
  });

  test('the cost estimate includes one dollar per key and region, plus signatures', () => {
    const { groups, unknown } = priceEnvironment(prod, { requestsPerSecond: 100, mix: PRICED_MIX });
    const dollars = (what: string) =>
      groups.flatMap(({ lines }) => lines.filter((line) => line.what === what).map(monthlyCost));
    const keysOfOthers = resourcesOf(prod, 'AWS::KMS::Key').length - 2;
    // The Sync database's key is listed with Sync storage.
    expect(dollars('key')).toEqual([1, keysOfOthers - 1 + 4]);
    // Ten certificates per second is 26.28 million per month, at $0.03 per 10,000.
    expect(dollars('KMS signatures').map((sum) => sum.toFixed(2))).toEqual(['78.84']);
    expect(unknown).toEqual([]);
  });
});

describe('key rotation', () => {
  const planOf = (keys: readonly string[], published: readonly string[]) => {
    const environment = named(withKeys(keys, published), 'prod');
    const [region] = environment.regions;
    if (region === undefined) throw new RangeError('prod has no region');
    return keysignerPlan(environment, region);
  };
  const both = ['idp-1', 'idp-2'];
  const added = planOf(both, ['idp-1', 'idp-2']);
  const promoted = planOf(both, ['idp-2', 'idp-1']);
  const retired = planOf(both, ['idp-2']);

  test('the new key is published before it signs, and the old key stays published afterwards', () =>
    expect([added, promoted, retired].map(({ settings }) => settings['KEYSIGNER_KMS_KEY_IDS'])).toEqual([
      `${IDP_1},${IDP_2}`,
      `${IDP_2},${IDP_1}`,
      IDP_2,
    ]));

  test('old instances keep permission to sign with their key', () => {
    expect(promoted.statements).toEqual(added.statements);
    expect(retired.statements).toEqual(added.statements);
  });

  test('a removed key can no longer be used to sign', () =>
    expect(JSON.stringify(planOf(['idp-2'], ['idp-2']).statements)).not.toContain(IDP_1));

  test('adding a key does not change the existing key', () => {
    const keysOf = (keys: readonly string[]) => {
      const environment = named(withKeys(keys, ['idp-1']), 'prod');
      const [region] = environment.regions;
      if (region === undefined) throw new RangeError('prod has no region');
      const app = emptyApp();
      new SecretsStack(app, { environment, region });
      const { Resources: resources } = app.synth().getStackByName('prod-us-east-1-secrets').template;
      return Object.entries(resources as Record<string, unknown>).filter(([id]) => id.startsWith('IdpKeysIdp1'));
    };
    expect(keysOf(['idp-1'])).toHaveLength(2);
    expect(keysOf(['idp-2', 'idp-1'])).toEqual(keysOf(['idp-1']));
  });

  test('arnOf rejects a key that the primary region does not have', () => {
    const environment = named(chosen, 'prod');
    const [region] = environment.regions;
    if (region === undefined) throw new RangeError('prod has no region');
    const keys: IdpKeys = new SecretsStack(emptyApp(), { environment, region }).idpKeys;
    expect(() => keys.arnOf('idp-3')).toThrow('key idp-3: got none, allowed: idp-1, idp-2');
  });
});

describe('with the key in memory (the default)', () => {
  test('there is no KMS signing key, signing permission or KMS endpoint', () => {
    expect(signingKeys(loadtest)).toEqual([]);
    expect(allowing(loadtest, 'kms:Sign')).toEqual([]);
    expect(endpointsIn(loadtest, 'kms')).toEqual([]);
    expect(endpointsOf(named(chosen, 'loadtest')).map(({ service }) => service)).not.toContain('kms');
  });

  test('both key sets are declared, and keysigners read them', () => {
    const keySets = declaredSecrets(named(chosen, 'loadtest')).filter(({ kind }) => kind === 'key-set');
    expect(keySets.map(({ shortName, replicaRegions }) => [shortName, replicaRegions])).toEqual([
      ['idp-key-set', ['us-west-2']],
      ['token-key-set', ['us-west-2']],
    ]);
    for (const { shortName } of keySets)
      expect(readersOf(loadtest, shortName)).toEqual(
        REGIONS.map((region) => `keysigner machines of loadtest in ${region}`),
      );
  });

  test('the cost estimate has no KMS signatures', () => {
    const { groups } = priceEnvironment(loadtest);
    expect(groups.flatMap(({ lines }) => lines.map(({ what }) => what))).not.toContain('KMS signatures');
  });
});
