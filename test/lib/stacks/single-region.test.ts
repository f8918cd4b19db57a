/** An environment with one serving region, and its growth to two regions as an update in place. */

import { describe, expect, test } from '@jest/globals';
import { environmentTarget } from '../../../cli/cassandra/cluster/environment-target.ts';
import { compareStacks } from '../../../cli/guard/compare.ts';
import { dataLostWith } from '../../../cli/guard/stateful.ts';
import { keyOf, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { ringPlan } from '../../../lib/model/ring-plan.ts';
import { environmentFaults } from '../../../regions/environments.ts';
import { withKind } from '../../../regions/schema.ts';
import { generateDocuments } from '../../../tools/docs/documents.ts';
import { reviewText, sectionsOf } from '../../cli/review/support/review-text.ts';
import { expectSoundPlan } from '../../cli/review/support/sound-plan.ts';
import { single } from '../../fixtures/regions/single.ts';
import { stackWith } from '../../support/stack-with.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const SINGLE_PROD = stacksAfter(
  {
    'prod.regions[2]': undefined,
    'prod.regions[1]': undefined,
    'prod.shape.twoRegions.witness': { none: 'A single region has no tie to break.' },
  },
  'prod',
);
const SINGLE_LOADTEST = stacksAfter({ 'loadtest.regions[1]': undefined }, 'loadtest');

describe('a single region', () => {
  test('satisfies every rule, with one data center of three replicas', () => {
    expect(environmentFaults([single])).toEqual([]);
    expect(ringPlan(withKind(single)).dataCentres).toEqual([
      { name: 'us-east-1', holds: 'everything', replicationFactor: 3 },
    ]);
  });

  test('cannot be fenced or removed', () =>
    expect(environmentTarget(withKind(single), { contact: undefined, lostRegion: 'us-east-1' })).rejects.toThrow(
      'us-east-1 is the only region of single: no other region can serve without it',
    ));

  test('has no peering stack', () =>
    expect(SINGLE_PROD.map(({ layer }) => layer).sort()).toEqual(
      'data edge logs monitoring network secrets services sync syncdb'.split(' '),
    ));

  test('names no other region, and has no empty list of IAM resources, backup copies or secret replicas', () => {
    const text = JSON.stringify([...SINGLE_PROD, ...SINGLE_LOADTEST].map(({ template }) => template));
    expect(text.match(/us-west-2|us-east-2|"(Resource|CopyActions|ReplicaRegions)":\[\]/g)).toBeNull();
  });

  test('has the alarms on backups and on its own region, but none on backup copies', () => {
    const names = resourcesOf(SINGLE_PROD, 'AWS::CloudWatch::Alarm').map(({ resource }) =>
      String(resource.Properties?.['AlarmName']),
    );
    expect(names.filter((name) => /backup|region/i.test(name)).sort()).toEqual([
      'prod us-east-1 / Backup job failed',
      'prod us-east-1 / Daily backup is missing',
      'prod us-east-1 / Region health check is failing / token server in us-east-1',
      'prod us-east-1 / Region health check is failing / us-east-1',
    ]);
  });

  test('is drawn and documented', async () => {
    const documents = await generateDocuments(SINGLE_PROD);
    expect(documents['docs/aws/topology.svg']).toContain('us-east-1');
    expect(documents['docs/reference/flow-matrix.md']).toContain('signing requests');
    expect(
      Object.values(documents)
        .join()
        .match(/us-west-2|undefined|NaN/g),
    ).toBeNull();
  });
});

describe.each([
  ['two regions', 'loadtest', SINGLE_LOADTEST],
  ['two regions and a witness', 'prod', SINGLE_PROD],
])('growing to %s', (_shape, name, before) => {
  const after = stacksOf(sharedStacks(), name);

  test('deploys each stack after what it needs', () => {
    expectSoundPlan([], after);
    expectSoundPlan(before, after);
  });

  test('deletes an obsolete stack before the export that it imports', () => {
    const outputs = { Id: { Value: 'id', Export: { Name: 'obsolete:id' } } };
    const route = { Type: 'AWS::EC2::Route', Properties: { RouteTableId: { 'Fn::ImportValue': 'obsolete:id' } } };
    const account = after[0]?.account ?? '';
    const exporter = stackWith(`${name}-us-east-1-exporter`, {}, { account, outputs });
    const importer = stackWith(`${name}-us-east-1-importer`, { Route: route }, { account });
    expect(expectSoundPlan([...after, exporter, importer], after)).toEqual([importer.name, exporter.name]);
  });

  test('keeps the logical id of every resource, and replaces none that holds state', () => {
    const kept = new Set(resourcesOf(after).map(keyOf));
    expect(resourcesOf(before).filter(({ resource }) => dataLostWith(resource) !== undefined)).not.toEqual([]);
    expect(
      resourcesOf(before)
        .map(keyOf)
        .filter((key) => !kept.has(key)),
    ).toEqual([]);
    const { changes, refusals } = compareStacks({ before, after });
    expect({ losses: changes.losses, refusals }).toEqual({ losses: [], refusals: [] });
  });
});

test('the review of the growth fills the new data center before its services start', () => {
  const steps = sectionsOf(reviewText(SINGLE_PROD, stacksOf(sharedStacks(), 'prod')))['How to deploy it'] ?? [];
  expect(steps.filter((line) => /^npx (cdk deploy|picl-idp)/.test(line))).toEqual([
    'npx picl-idp deploy-policy --upload prod',
    'npx picl-idp synth',
    'npx picl-idp doctor prod --prerequisites --fix',
    'npx cdk deploy --exclusively prod-us-east-1-secrets',
    'npx picl-idp keys init prod',
    "npx cdk deploy --exclusively 'prod-*-network' 'prod-*-peering'",
    "npx cdk deploy --exclusively 'prod-*-logs' 'prod-*-data'",
    'npx picl-idp ring add prod',
    'npx picl-idp sync migrate prod',
    'npx cdk deploy --exclusively prod-us-east-1-monitoring',
    'npx picl-idp smoke-test prod --region us-east-1',
    'npx cdk deploy --exclusively prod-us-west-2-services prod-us-west-2-edge prod-us-west-2-monitoring',
    'npx picl-idp smoke-test prod --region us-west-2',
    'npx cdk deploy --exclusively prod-us-east-2-monitoring',
    'npx picl-idp ring roll prod',
  ]);
});
