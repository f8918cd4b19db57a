/** Tests the detection of manually created roles. */

import { expect, test } from '@jest/globals';
import { RING_ROLES, type RingLogins } from '../../../../app/cassandra/admin/logins.ts';
import { otherRoles } from '../../../../app/cassandra/admin/steps/roles.ts';

const LOGINS = Object.fromEntries(
  RING_ROLES.map((username) => [username, { username, password: '', authorityPem: '' }]),
) as RingLogins;

const found = (...roles: readonly string[]) =>
  otherRoles({ read: async () => roles.map((role) => ({ role, is_superuser: false, member_of: null })) }, LOGINS);

test('reports an unplanned role even if it is not a superuser', async () => {
  expect(await found('webhead', 'mallory', 'operator', 'bob')).toEqual(['bob', 'mallory']);
});

test('ignores the planned roles and the default superuser', async () => {
  expect(await found('cassandra', 'operator', 'dbwriter', 'webhead', 'tokenserver')).toEqual([]);
});
