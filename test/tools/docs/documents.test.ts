/** Tests that the generated docs match the templates, and that the network flows match an allowlist. */

import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { stacksOf } from '../../../cli/assembly.ts';
import { generateDocuments } from '../../../tools/docs/documents.ts';
import { matrixRows } from '../../../tools/docs/flow-matrix-page.ts';
import { projectStacks, sharedStacks, sharedTopology } from '../../support/topology/assembly.ts';
import { resourceIn, withChangedStack } from '../../support/topology/changed.ts';

const stacks = sharedStacks();
const FILES = ['docs/deploy-policy.json', 'docs/flow-matrix.md', 'docs/permissions.md', 'docs/topology.svg'];

/** The flows allowed in every two-region environment. Maintained manually: never generate this list. */
const ALLOWED = [
  'internet -> webhead balancer 443',
  'internet -> webhead balancer 80',
  'webhead balancer -> webhead machines 8443',
  'webhead machines -> dbwriter balancer 443',
  'webhead machines -> endpoints of AWS 443',
  'webhead machines -> internet 443',
  'webhead machines -> keysigner balancer 443',
  'webhead machines -> logs balancer 2514',
  'webhead machines -> ring nodes 9042',
  'internet -> tokenserver balancer 443',
  'internet -> tokenserver balancer 80',
  'tokenserver balancer -> tokenserver machines 8443',
  'tokenserver machines -> dbwriter balancer 443',
  'tokenserver machines -> endpoints of AWS 443',
  'tokenserver machines -> internet 443',
  'tokenserver machines -> logs balancer 2514',
  'tokenserver machines -> ring nodes 9042',
  'keysigner balancer -> keysigner machines 8443',
  'keysigner machines -> endpoints of AWS 443',
  'keysigner machines -> logs balancer 2514',
  'dbwriter balancer -> dbwriter machines 8443',
  'dbwriter machines -> endpoints of AWS 443',
  'dbwriter machines -> internet 443',
  'dbwriter machines -> logs balancer 2514',
  'dbwriter machines -> ring balancer 9042',
  'dbwriter machines -> ring nodes 9042',
  'ring balancer -> ring nodes 8080',
  'ring balancer -> ring nodes 9042',
  'ring nodes -> ring nodes 7000',
  'ring-node machines -> endpoints of AWS 443',
  'ring-node machines -> logs balancer 2514',
  'log router machines -> endpoints of AWS 443',
  'log router machines -> logs balancer 2514',
  'log router machines -> search domain 443',
  'logs balancer -> log router machines 2514',
];
const ALLOWED_IN_PROD = ['log router machines -> S3 443'];
const ALLOWED_IN_LOADTEST = [
  'dbwriter machines -> mail balancer 2525',
  'generator machines -> endpoints of AWS 443',
  'generator machines -> internet 443',
  'generator machines -> logs balancer 2514',
  'generator machines -> mail balancer 8025',
  'mail balancer -> mail sink machines 2525',
  'mail balancer -> mail sink machines 8025',
  'mail sink machines -> endpoints of AWS 443',
  'mail sink machines -> logs balancer 2514',
  'machines that bake images -> endpoints of AWS 443',
  'machines that bake images -> internet 443',
  'machines that bake images -> internet 80',
];
const ALLOWED_IN_DEV = [
  'internet -> the box 443',
  'internet -> the box 80',
  'the box -> internet 443',
  'machines that bake images -> internet 443',
  'machines that bake images -> internet 80',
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
    expect(places.get('log router machines -> search domain')).toBe('us-east-1; us-west-2 to us-east-1');
    expect(places.get('ring nodes -> ring nodes')).toMatch(/; between all regions$/);
    expect(places.get('webhead machines -> ring nodes')).toBe('us-east-1, us-west-2');
  });

  test('shows a widened security group rule', () => {
    const wide = withChangedStack(stacksOf(stacks, 'prod'), 'prod-us-east-1-services', (template) => {
      for (const type of ['AWS::EC2::SecurityGroupEgress', 'AWS::EC2::SecurityGroupIngress']) {
        Object.assign(resourceIn(template, type, 'WebheadMachinesToRing').Properties, { ToPort: 9043 });
      }
    });
    expect(flowsOf(wide)).toContain('webhead machines -> ring nodes 9042-9043');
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
    expect(Object.keys(written).sort()).toEqual(FILES);
    expect(await generateDocuments(stacks)).toEqual(written);
  });

  test('can be generated for a single environment, with a diagram only if it has two regions', async () => {
    const box = await generateDocuments(stacksOf(stacks, 'dev'));
    expect(Object.keys(box).sort()).toEqual(FILES.filter((file) => file !== 'docs/topology.svg'));
    expect(box['docs/flow-matrix.md']?.match(/^## .*/gm)).toEqual(['## dev']);
    const regions = await generateDocuments(stacksOf(stacks, 'loadtest'));
    expect(regions['docs/topology.svg']).toContain('The topology of loadtest');
    expect(regions['docs/flow-matrix.md']?.match(/^## .*/gm)).toEqual(['## loadtest at a glance', '## loadtest']);
  });

  test('list permissions without specific regions, accounts, nodes or release hashes', async () => {
    const { 'docs/permissions.md': page = '' } = await fixtureDocuments();
    expect(page.length).toBeGreaterThan(1000);
    expect(page).not.toMatch(/\d{12}|us-(east|west)-\d|ring-\d|[0-9a-f]{64}/);
  });

  test('show that only keysigners can read the key sets and only dbwriters the keyring', async () => {
    const { 'docs/permissions.md': page = '' } = await fixtureDocuments();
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
    const { 'docs/permissions.md': page = '' } = await fixtureDocuments();
    expect(page).toContain('| **Deny** | `*` | `sqs:*` | `SQS queue ENV-mail-bounces` |');
    expect(page).toContain(
      '| Allow | `secretsmanager:GetSecretValue` | `secret picl-idp/ENV/loadtest-key/private` |  | loadtest |',
    );
  });

  test('name resources in standard terms instead of by logical id or security group description', async () => {
    const { 'docs/permissions.md': permissions, 'docs/flow-matrix.md': flows } = await fixtureDocuments();
    expect(permissions).toContain('### VPC flow logs');
    expect(permissions).not.toMatch(/\.(Ref|Arn)>/);
    expect(flows).toContain('| Cassandra load balancer | Cassandra nodes | 8080 | health checks |');
  });

  test('include a diagram of all regions, services and Cassandra nodes that marks keysigners as isolated', async () => {
    const { 'docs/topology.svg': picture = '' } = await fixtureDocuments();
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
  });
});
