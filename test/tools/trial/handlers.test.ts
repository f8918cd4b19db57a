/** Checks that the resource handlers match the resource types in the templates. */

import { expect, test } from '@jest/globals';
import { resourcesOf } from '../../../cli/assembly.ts';
import { HANDLERS } from '../../../tools/trial/handlers/all.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

test('every resource type has a handler, and every handler is used', () => {
  const types = new Set(resourcesOf(sharedStacks()).map(({ resource }) => resource.Type));
  // test/lib/mysql/aurora.system.test.ts checks the handler of the global cluster.
  const handled = Object.keys(HANDLERS).filter((type) => type !== 'AWS::RDS::GlobalCluster');
  expect(handled.sort()).toEqual([...types].sort());
});
