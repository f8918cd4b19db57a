/** Tests the detection of manually created roles. */

import { expect, test } from '@jest/globals';
import { CASSANDRA_ROLES, type CassandraLogins } from '../../../../app/cassandra/admin/logins.ts';
import { findUnplannedRoles } from '../../../../app/cassandra/admin/steps/roles.ts';

const LOGINS = Object.fromEntries(
  CASSANDRA_ROLES.map((username) => [username, { username, password: '', authorityPem: '' }]),
) as CassandraLogins;

const found = (...roles: readonly string[]) =>
  findUnplannedRoles(
    { read: async () => roles.map((role) => ({ role, is_superuser: false, member_of: null })) },
    LOGINS,
  );

test('reports an unplanned role even if it is not a superuser', async () => {
  expect(await found('webhead', 'mallory', 'operator', 'bob')).toEqual(['bob', 'mallory']);
});

test('ignores the planned roles and the default superuser', async () => {
  expect(await found('cassandra', 'operator', 'dbwriter', 'webhead', 'tokenserver')).toEqual([]);
});
