/** Checks that the resource handlers match the resource types in the templates. */

import { expect, test } from '@jest/globals';
import { resourcesOf } from '../../../cli/topology/assembly.ts';
import { HANDLERS } from '../../../tools/trial/handlers/all.ts';
import { hardenedStacks, sharedStacks } from '../../support/topology/assembly.ts';

test('every resource type has a handler, and every handler is used', () => {
  const types = new Set(resourcesOf([...sharedStacks(), ...hardenedStacks()]).map(({ resource }) => resource.Type));
  // test/lib/mysql/aurora.system.test.ts checks the handler of the global cluster.
  types.add('AWS::RDS::GlobalCluster');
  // Only environments with ecdsaCertificates have this type, such as the sample prod.
  types.add('AWS::ElasticLoadBalancingV2::ListenerCertificate');
  // Tests deploy the templates of earlier releases, which have this type.
  types.add('AWS::ImageBuilder::LifecyclePolicy');
  expect(Object.keys(HANDLERS).sort()).toEqual([...types].sort());
});
