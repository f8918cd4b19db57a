/** Tests a storage node in each serving region, and the update that adds the second one. */

import { describe, expect, test } from '@jest/globals';
import { createMetricAggregator } from '../../../app/services/log-router/metrics/log-metrics.ts';
import { deployPolicy } from '../../../cli/account-setup/deploy-policy.ts';
import { type AssembledStack, keyOf, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { readTopology } from '../../../cli/topology/model.ts';
import { createValueResolver } from '../../../cli/topology/values.ts';
import { errorsAfter } from '../../regions/changed-environments.ts';
import { access, policiesIn } from '../../support/iam.ts';
import { sharedStacks, stackNamed } from '../../support/topology/assembly.ts';
import { readReferences } from '../../support/topology/stack-graph.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

type Stacks = readonly AssembledStack[];

const SYNC = 'prod.shape.twoRegions.sync';
const TWO_NODES = { [`${SYNC}.nodePerRegion`]: true };
const WEST_WITH_WAF = { [`${SYNC}.region`]: 'us-west-2', [`${SYNC}.requestsPerAddressMax`]: 9000 };
const RECORD = 'AWS::Route53::RecordSet';

const nameOf = (region: string) => `${region}.sync.idp.example.org`;
const withoutHash = (id: string) => id.replace(/[0-9A-F]{8}$/, '');
const propertiesOf = (stacks: Stacks, type: string) =>
  resourcesOf(stacks, type).map(({ resource }) => resource.Properties ?? {});

describe.each([
  { first: 'us-east-1', second: 'us-west-2', changes: undefined },
  { first: 'us-west-2', second: 'us-east-1', changes: WEST_WITH_WAF },
])('with the first node in $first', ({ first, second, changes }) => {
  const before = changes ? stacksAfter(changes, 'prod') : stacksOf(sharedStacks(), 'prod');
  const stacks = stacksAfter({ ...changes, ...TWO_NODES }, 'prod');
  const topology = readTopology(stacks);

  test("the second node removes nothing, and changes only settings and the first one's alias target", () => {
    const now = new Map(resourcesOf(stacks).map((found) => [keyOf(found), found.resource]));
    expect(
      resourcesOf(before)
        .map(keyOf)
        .filter((key) => !now.has(key)),
    ).toEqual([]);
    const changed = resourcesOf(before).flatMap((found) => {
      const old = found.resource.Properties ?? {};
      const current = now.get(keyOf(found))?.Properties ?? {};
      return Object.keys({ ...old, ...current })
        .filter((name) => JSON.stringify(old[name]) !== JSON.stringify(current[name]))
        .map((name) => `${found.stack.layer} ${withoutHash(found.id)}.${name}`);
    });
    expect([...new Set(changed)].sort()).toEqual([
      'services DbwriterTemplate.LaunchTemplateData',
      'sync Name.AliasTarget',
      'sync SyncstorageTemplate.LaunchTemplateData',
    ]);
    expect(deployPolicy(stacks)).toEqual(deployPolicy(before));
  });

  test('the dbwriters of both regions call both nodes', () => {
    const urls = `https://${nameOf(first)},https://${nameOf(second)}`;
    const dbwriters = topology.machines.filter(({ role }) => role === 'dbwriter');
    expect(dbwriters.map(({ userData }) => userData.files['dbwriter']?.['DBWRITER_STORAGE_URLS'])).toEqual([
      urls,
      urls,
    ]);
  });

  test("neither node's stacks read an output of the other region", () => {
    const references = readReferences(stacks, createValueResolver(stacks)).filter(({ from }) =>
      /-sync(db)?$/.test(from.name),
    );
    expect(new Set(references.map(({ from, to }) => `${from.region} ${to.region}`))).toEqual(
      new Set(['us-east-1 us-east-1', 'us-west-2 us-west-2']),
    );
  });

  describe.each([
    [first, second],
    [second, first],
  ])('the node in %s', (region, other) => {
    const stack = stackNamed(`prod-${region}-sync`, stacks);
    const resourceOf = (name: string) => resourcesOf([stack]).find(({ id }) => withoutHash(id) === name)?.resource;
    const dependenciesOf = (name: string) => [resourceOf(name)?.DependsOn ?? []].flat().map(withoutHash);

    test('is PRIMARY for its own name and SECONDARY for the other, and is checked under a name that never fails over', () => {
      const AliasTarget = { DNSName: { 'Fn::GetAtt': [expect.stringMatching(/^SyncstorageBalancer/), 'DNSName'] } };
      const HealthCheckId = { 'Fn::GetAtt': [expect.stringMatching(/^FailoverCheck/), 'HealthCheckId'] };
      const failover = { AliasTarget, HealthCheckId, SetIdentifier: region };
      expect(propertiesOf([stack], RECORD)).toMatchObject([
        {
          Name: nameOf(region),
          AliasTarget: { DNSName: `failover.${nameOf(region)}`, HostedZoneId: 'Z0PROD789ABCDEFGHIJK' },
        },
        { Name: `direct.${nameOf(region)}`, AliasTarget },
        { Name: `failover.${nameOf(region)}`, Failover: 'PRIMARY', ...failover },
        { Name: `failover.${nameOf(other)}`, Failover: 'SECONDARY', ...failover },
      ]);
      expect(propertiesOf([stack], 'AWS::Route53::HealthCheck')).toMatchObject([
        { HealthCheckConfig: { FullyQualifiedDomainName: `direct.${nameOf(region)}`, ResourcePath: '/__heartbeat__' } },
      ]);
    });

    test('is checked without SNI, because no certificate has the checked name', () =>
      expect(propertiesOf([stack], 'AWS::Route53::HealthCheck')).toMatchObject([
        { HealthCheckConfig: { EnableSNI: false } },
      ]));

    test('changes its name only once the PRIMARY record exists, and checks only a name that exists', () => {
      expect(dependenciesOf('Name')).toEqual(['FailoverPrimary']);
      expect(dependenciesOf('FailoverCheck')).toEqual(['FailoverDirect']);
    });

    test('gets requests for the other node only once it has the certificate and the 503 rule', () => {
      expect(dependenciesOf('FailoverSecondary')).toEqual(['SyncstorageBalancerHttpsOtherNode', 'SyncstorageMachines']);
      expect(resourceOf('SyncstorageBalancerHttpsOtherNode')?.Properties).toMatchObject({
        Certificates: [{ CertificateArn: { Ref: expect.stringContaining('OtherNodeCertificate') } }],
      });
      expect(resourceOf('SyncstorageBalancerOtherNodeCertificate')?.Properties).toMatchObject({
        DomainName: nameOf(other),
      });
      expect(topology.machines.find((group) => group.stack === stack)?.userData.files['syncstorage']).toMatchObject({
        SYNCSTORAGE_PUBLIC_URL: `https://${nameOf(region)}`,
        SYNCSTORAGE_OTHER_NODE_URL: `https://${nameOf(other)}`,
      });
    });

    test('forwards every host name to the service, unless the web ACL responds with 503', () => {
      const types = ['ElasticLoadBalancingV2::Listener', 'ElasticLoadBalancingV2::ListenerRule', 'WAFv2::WebACL'];
      const front = JSON.stringify(types.map((type) => propertiesOf([stack], `AWS::${type}`)));
      expect(front).not.toMatch(/host|fixed-response|authenticate|ManagedRule/i);
      expect(front.match(/(?<=Code":"?)\w+/g)).toEqual(changes ? ['HTTP_301', '503'] : ['HTTP_301']);
    });

    test("cannot read any replica of the other node's token secret", () => {
      const role = policiesIn(stacks).role(new RegExp(`^${stack.name}/`));
      const secrets = [region, other].flatMap((replica) =>
        [`sync-node/${region}`, `sync-node/${other}`, 'token-signing'].map(
          (name) => `arn:aws:secretsmanager:${replica}:333333333333:secret:picl-idp/prod/${name}-AbCdEf`,
        ),
      );
      const readable = secrets.filter((arn) => access(role, 'secretsmanager:GetSecretValue', arn) === 'allowed');
      expect(readable).toEqual([secrets[0]]);
    });

    test('has an alarm that names the other node, on the requests that it refuses for that node', () => {
      const metrics = createMetricAggregator(() => 0);
      metrics.add({ id: '1', writtenAt: 0, members: { figures: { 'failover.unavailable': 1, 'failover.moved': 5 } } });
      const [published] = metrics.data();
      expect(published).toMatchObject({ Dimensions: [], StatisticValues: { Sum: 1 } });
      expect(propertiesOf([stackNamed(`prod-${region}-monitoring`, stacks)], 'AWS::CloudWatch::Alarm')).toContainEqual(
        expect.objectContaining({
          AlarmName: `prod ${region} / Sync node health check is failing / ${other}`,
          MetricName: published?.MetricName,
          ComparisonOperator: 'GreaterThanThreshold',
          Threshold: 5,
          TreatMissingData: 'notBreaching',
        }),
      );
    });

    test('has the alarms of a single node, and those of the failover', () => {
      const alarmsIn = (all: Stacks, name: string) =>
        resourcesOf([stackNamed(`prod-${name}-monitoring`, all)], 'AWS::CloudWatch::Alarm')
          .map(({ id }) => withoutHash(id))
          .filter((id) => id.includes('Sync'));
      const added = ['AlarmsSyncNodeUnhealthy', 'AlarmsSyncOtherNodeFailedOver', 'AlarmsSyncOtherNodeCertificateOld'];
      const expected = [...alarmsIn(before, first), ...added];
      expect(alarmsIn(stacks, region).sort()).toEqual(expected.sort());
    });
  });
});

test.each(['direct', 'failover'])('only two nodes reserve the name %s.REGION.sync.ZONE', (prefix) => {
  const named = { 'prod.tokensName': `${prefix}.${nameOf('us-west-2')}` };
  expect(errorsAfter(named)).toEqual([]);
  expect(errorsAfter({ ...named, ...TWO_NODES })).toEqual([expect.stringContaining('reserved for Sync storage')]);
});
