/** Tests the settings that lower an environment's cost. */

import { expect, test } from '@jest/globals';
import { explainViolations } from '../../../cli/topology/api-rules.ts';
import { resourcesOf } from '../../../cli/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const SHAPE = 'prod.shape.twoRegions';
const stacks = stacksAfter(
  {
    [`${SHAPE}.endpointZones`]: 'two',
    [`${SHAPE}.idleTimeoutSeconds`]: 175,
    [`${SHAPE}.ecdsaCertificates`]: true,
    [`${SHAPE}.sync.mysql.instanceType`]: 'db.serverless',
    [`${SHAPE}.sync.mysql.capacity`]: { minAcus: 0.5, maxAcus: 8 },
    [`${SHAPE}.sync.mysql.storage`]: 'io-optimized',
  },
  'prod',
);
const inFirstRegion = (type: string) => resourcesOf(stacks, type).filter(({ stack }) => stack.region === 'us-east-1');
const roleOf = (id: string) => id.replace(/Balancer.*/, '');

test('they break no rule of AWS', () =>
  expect(explainViolations(stacks, { skipped: [], deployed: [] })).toBeUndefined());

test('ECDSA certificates are added to the RSA ones, which the health checks keep getting', () => {
  const algorithms = inFirstRegion('AWS::CertificateManager::Certificate')
    .filter(({ id }) => /^(Webhead|Keysigner)/.test(id))
    .map(({ id, resource }) => `${roleOf(id)} ${resource.Properties?.['KeyAlgorithm'] ?? 'RSA'}`);
  expect(algorithms.sort()).toEqual(['Keysigner RSA', 'Webhead EC_prime256v1', 'Webhead RSA']);
  expect(inFirstRegion('AWS::ElasticLoadBalancingV2::ListenerCertificate')).toHaveLength(3);
  expect(inFirstRegion('AWS::CloudWatch::Alarm').filter(({ id }) => id.includes('EcdsaCertificateOld'))).toHaveLength(
    3,
  );
  expect(JSON.stringify(inFirstRegion('AWS::Route53::HealthCheck').map(({ resource }) => resource))).not.toContain(
    '"EnableSNI":true',
  );
});

test('interface endpoints are in two zones', () => {
  const counts = inFirstRegion('AWS::EC2::VPCEndpoint').flatMap(
    ({ resource }) => Object(resource.Properties?.['SubnetIds']).length ?? [],
  );
  expect(new Set(counts)).toEqual(new Set([2]));
});

test('the Sync database is serverless and I/O-Optimized, without alarms on local storage', () => {
  expect(inFirstRegion('AWS::CloudWatch::Alarm').filter(({ id }) => id.includes('LocalStorage'))).toEqual([]);
  expect(inFirstRegion('AWS::RDS::DBCluster')[0]?.resource.Properties).toMatchObject({
    StorageType: 'aurora-iopt1',
    ServerlessV2ScalingConfiguration: { MinCapacity: 0.5, MaxCapacity: 8 },
  });
  expect(inFirstRegion('AWS::RDS::DBInstance').map(({ resource }) => resource.Properties?.['DBInstanceClass'])).toEqual(
    ['db.serverless', 'db.serverless'],
  );
});
