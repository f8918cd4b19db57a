/** Tests that the generated docs match the templates, and that the network flows match an allowlist. */

import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { stacksOf } from '../../../cli/topology/assembly.ts';
import { generateDocuments } from '../../../tools/docs/documents.ts';
import { matrixRows } from '../../../tools/docs/flow-matrix-page.ts';
import { projectStacks, sharedStacks, sharedTopology } from '../../support/topology/assembly.ts';
import { resourceIn, withChangedStack } from '../../support/topology/changed.ts';

const stacks = sharedStacks();
const FILES = [
  'docs/deploy-policy.json',
  'docs/reference/flow-matrix.md',
  'docs/reference/permissions.md',
  'docs/aws/topology.svg',
];

/** The flows allowed in every two-region environment. Maintained manually: never generate this list. */
const ALLOWED = [
  'internet -> webhead load balancer 443',
  'internet -> webhead load balancer 80',
  'webhead load balancer -> webhead instances 8443',
  'webhead instances -> dbwriter load balancer 443',
  'webhead instances -> VPC endpoints 443',
  'webhead instances -> internet 443',
  'webhead instances -> keysigner load balancer 443',
  'webhead instances -> log router load balancer 2514',
  'webhead instances -> Cassandra nodes 9042',
  'internet -> tokenserver load balancer 443',
  'internet -> tokenserver load balancer 80',
  'tokenserver load balancer -> tokenserver instances 8443',
  'tokenserver instances -> dbwriter load balancer 443',
  'tokenserver instances -> VPC endpoints 443',
  'tokenserver instances -> internet 443',
  'tokenserver instances -> log router load balancer 2514',
  'tokenserver instances -> Cassandra nodes 9042',
  'keysigner load balancer -> keysigner instances 8443',
  'keysigner instances -> VPC endpoints 443',
  'keysigner instances -> log router load balancer 2514',
  'dbwriter load balancer -> dbwriter instances 8443',
  'dbwriter instances -> VPC endpoints 443',
  'dbwriter instances -> log router load balancer 2514',
  'dbwriter instances -> Cassandra load balancer 9042',
  'dbwriter instances -> Cassandra nodes 9042',
  'Cassandra load balancer -> Cassandra nodes 8080',
  'Cassandra load balancer -> Cassandra nodes 9042',
  'Cassandra nodes -> Cassandra nodes 7000',
  'Cassandra instances -> VPC endpoints 443',
  'Cassandra instances -> log router load balancer 2514',
  'log router instances -> VPC endpoints 443',
  'log router instances -> log router load balancer 2514',
  'log router instances -> OpenSearch domain 443',
  'log router load balancer -> log router instances 2514',
];
const ALLOWED_IN_PROD = [
  'dbwriter instances -> internet 443',
  'log router instances -> S3 443',
  'internet -> syncstorage load balancer 443',
  'internet -> syncstorage load balancer 80',
  'syncstorage load balancer -> syncstorage instances 8443',
  'syncstorage instances -> Sync database instances 3306',
  'syncstorage instances -> VPC endpoints 443',
  'syncstorage instances -> log router load balancer 2514',
];
const ALLOWED_IN_LOADTEST = [
  'dbwriter instances -> mail sink load balancer 2525',
  'load generator instances -> VPC endpoints 443',
  'load generator instances -> internet 443',
  'load generator instances -> log router load balancer 2514',
  'load generator instances -> mail sink load balancer 8025',
  'mail sink load balancer -> mail sink instances 2525',
  'mail sink load balancer -> mail sink instances 8025',
  'mail sink instances -> VPC endpoints 443',
  'mail sink instances -> log router load balancer 2514',
  'AMI build instances -> VPC endpoints 443',
  'AMI build instances -> internet 443',
  'AMI build instances -> internet 80',
];
const ALLOWED_IN_DEV = [
  'internet -> box 443',
  'internet -> box 80',
  'box -> internet 443',
  'AMI build instances -> internet 443',
  'AMI build instances -> internet 80',
];

const flowsOf = (topology: ReturnType<typeof sharedTopology>) =>
  matrixRows(topology)
    .map(({ from, to, port }) => `${from} -> ${to} ${port}`)
    .sort();

describe('the flow matrix', () => {
  test.each([
    ['prod', [...ALLOWED, ...ALLOWED_IN_PROD]],
    ['loadtest', [...ALLOWED, ...ALLOWED_IN_LOADTEST]],
    ['dev', ALLOWED_IN_DEV],
  ])('of %s matches the allowlist exactly', (environment, allowed) =>
    expect(flowsOf(sharedTopology(environment))).toEqual([...allowed].sort()),
  );

  test('shows which flows cross regions', () => {
    const places = new Map(
      matrixRows(sharedTopology('prod')).map(({ from, to, where }) => [`${from} -> ${to}`, where]),
    );
    expect(places.get('log router instances -> OpenSearch domain')).toBe('us-east-1; us-west-2 to us-east-1');
    expect(places.get('Cassandra nodes -> Cassandra nodes')).toMatch(/; between all regions$/);
    expect(places.get('webhead instances -> Cassandra nodes')).toBe('us-east-1, us-west-2');
  });

  test('shows a widened security group rule', () => {
    const wide = withChangedStack(stacksOf(stacks, 'prod'), 'prod-us-east-1-services', (template) => {
      for (const type of ['AWS::EC2::SecurityGroupEgress', 'AWS::EC2::SecurityGroupIngress']) {
        Object.assign(resourceIn(template, type, 'WebheadMachinesToRing').Properties, { ToPort: 9043 });
      }
    });
    expect(flowsOf(wide)).toContain('webhead instances -> Cassandra nodes 9042-9043');
  });
});

describe('the generated documents', () => {
  let documents: ReturnType<typeof generateDocuments> | undefined;
  const fixtureDocuments = () => (documents ??= generateDocuments(stacks));

  test('match regions/: npm run docs updates them', async () => {
    const written = await generateDocuments(projectStacks());
    for (const [file, text] of Object.entries(written)) {
      expect(`${file}\n${existsSync(file) ? readFileSync(file, 'utf8') : ''}`).toBe(`${file}\n${text}`);
    }
  });

  test('are deterministic', async () => {
    const written = await fixtureDocuments();
    expect(Object.keys(written).sort()).toEqual(
      ['docs/deploy-policy-mysql.json', 'docs/permissions-boundary.json', ...FILES].sort(),
    );
    expect(await generateDocuments(stacks)).toEqual(written);
  });

  test('can be generated for a single environment, with a diagram only if it has two regions', async () => {
    const box = await generateDocuments(stacksOf(stacks, 'dev'));
    expect(Object.keys(box).sort()).toEqual(FILES.filter((file) => file !== 'docs/aws/topology.svg'));
    expect(box['docs/reference/flow-matrix.md']?.match(/^## .*/gm)).toEqual(['## dev']);
    const regions = await generateDocuments(stacksOf(stacks, 'loadtest'));
    expect(regions['docs/aws/topology.svg']).toContain('The topology of loadtest');
    expect(regions['docs/reference/flow-matrix.md']?.match(/^## .*/gm)).toEqual(['## loadtest']);
  });

  test('list the flows of the environments that retain data, and explain only the names that those use', async () => {
    const { 'docs/reference/flow-matrix.md': page = '' } = await fixtureDocuments();
    expect(page.match(/^## .*/gm)).toEqual(['## prod']);
    expect(page).toContain('| keysigner | the internal service');
    expect(page).not.toContain('mail sink');
  });

  test('list the flows of every environment if none retains data', async () => {
    const documents = await generateDocuments([...stacksOf(stacks, 'dev'), ...stacksOf(stacks, 'loadtest')]);
    expect(documents['docs/reference/flow-matrix.md']?.match(/^## .*/gm)).toEqual(['## loadtest', '## dev']);
  });

  test('list permissions without specific regions, accounts, nodes or release hashes', async () => {
    const { 'docs/reference/permissions.md': page = '' } = await fixtureDocuments();
    expect(page.length).toBeGreaterThan(1000);
    expect(page).not.toMatch(/\d{12}|us-(east|west)-\d|ring-\d|[0-9a-f]{64}/);
  });

  test('show that only keysigners can read the key sets and only dbwriters the keyring', async () => {
    const { 'docs/reference/permissions.md': page = '' } = await fixtureDocuments();
    const readersOf = (secret: string) =>
      page
        .split('\n### ')
        .filter((section) => section.includes(`/${secret}\``))
        .map((section) => section.split('\n')[0]);
    expect(readersOf('idp-key-set')).toEqual(['keysigner instances']);
    expect(readersOf('token-key-set')).toEqual(['keysigner instances']);
    expect(readersOf('sealing-keyring')).toEqual(['dbwriter instances']);
    expect(readersOf('ring-authority/nodes')).toEqual([]);
  });

  test('show the effect of each permission, and list an environment-specific resource separately', async () => {
    const { 'docs/reference/permissions.md': page = '' } = await fixtureDocuments();
    expect(page).toContain('| **Deny** | `*` | `sqs:*` | `SQS queue ENV-mail-bounces` |');
    expect(page).toContain(
      '| Allow | `secretsmanager:GetSecretValue` | `secret picl-idp/ENV/loadtest-key/private` |  | loadtest |',
    );
  });

  test('name resources in standard terms instead of by logical id or security group description', async () => {
    const { 'docs/reference/permissions.md': permissions, 'docs/reference/flow-matrix.md': flows } =
      await fixtureDocuments();
    expect(permissions).toContain('### VPC flow logs');
    expect(permissions).not.toMatch(/\.(Ref|Arn)>/);
    expect(flows).toContain('| Cassandra load balancer | Cassandra nodes | 8080 | health checks |');
  });

  test('include a diagram of all regions, services and Cassandra nodes that marks keysigners as isolated', async () => {
    const { 'docs/aws/topology.svg': picture = '' } = await fixtureDocuments();
    const words = [...picture.matchAll(/<text[^>]*>([^<]*)<\/text>/g)].map(([, text]) => text);
    const wanted = [
      'us-east-1',
      'us-west-2',
      'us-east-2',
      'webhead',
      'dbwriter',
      'log routers',
      'OpenSearch',
      'witness: claims only',
    ];
    const nodes = ['ring-1', 'ring-2', 'ring-3', 'ring-4', 'ring-5', 'ring-6', 'ring-7'];
    expect(words).toEqual(expect.arrayContaining([...wanted, ...nodes]));
    expect(words[words.indexOf('keysigner') + 1]).toBe('no route to the internet');
    expect(words.filter((word) => /^(syncstorage|Sync database|MySQL)$/.test(word ?? ''))).toEqual([
      'syncstorage',
      'Sync database',
    ]);
  });
});
