/** Tests `cluster enable-account-security` on MySQL. `migrate-cases.ts` tests it on Cassandra. */

import { expect, jest, test } from '@jest/globals';
import { clusterCommand } from '../../../cli/cluster/command.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { runInProcess } from '../../support/cli/picl-idp.ts';

jest.doMock('../../../regions/environments.ts', () => ({ loadEnvironment: () => mysqltest }));

test('an environment on MySQL has nothing to enable', async () => {
  expect(await runInProcess([clusterCommand()], ['cluster', 'enable-account-security', 'mysqltest'])).toEqual({
    code: 0,
    stdout: 'mysqltest: account security is always enabled on MySQL, which older releases cannot use\n',
    stderr: '',
  });
});
