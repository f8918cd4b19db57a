/** Deploys a single region on MySQL, and checks that adding and removing a region is left to the operator. */

import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { withKind } from '../../../regions/schema.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { DEPLOYED, LOCK_WRITES, openProject } from './support/project.ts';

test('stops before any change, and finds a region that regions/ no longer lists', async () => {
  await using cleanup = new AsyncDisposableStack();
  const project = cleanup.adopt(await openProject(withKind(mysqltest)), ({ close }) => close());
  const bothRegions = project.assembly('both');
  const clockAt = (time: string) => ({ CLOCK_AHEAD_MS: String(Date.parse(time) - Date.now()) });
  expect(await project.deploy(['--yes', ...bothRegions], {}, clockAt('2027-01-01T02:00Z'))).toMatchObject({
    result: { outcome: 'refused', cause: expect.stringMatching(/^mysqltest deletes itself from 03:00 to 09:00 UTC/) },
    writes: LOCK_WRITES,
  });

  project.edit('regions/mysqltest.ts', (source) => source.replace(/ {4}\{\n {6}name: 'us-west-2',.*?\n {4}\},\n/s, ''));
  expect(await project.deploy(['--yes'], {}, clockAt('2027-01-01T09:00Z'))).toMatchObject({
    result: DEPLOYED,
    commands: [
      'logs init mysqltest',
      'cluster init mysqltest --store mysql',
      'sync init mysqltest',
      'probe init mysqltest --region us-east-1',
    ],
  });

  const growth = await project.deploy(['--yes', ...bothRegions]);
  expect(growth.result.cause).toMatch(/left to an operator.*keys renew mysqltest/s);
  expect(growth.writes).toEqual(LOCK_WRITES);
  for (const command of [
    ['bootstrap', `aws://${mysqltest.account}/us-west-2`],
    ['deploy', 'mysqltest-*'],
  ]) {
    const { code, output } = await project.account.cdk(...command, '--app', join(project.root, 'both'));
    expect(code === 0 ? '' : output.slice(-2000)).toBe('');
  }

  const { cause } = (await project.deploy(['--yes'])).result;
  expect(cause).toMatch(/the guard rejects.*mysqltest-us-west-2-mysql/s);
  const removal = await project.deploy(['--yes', '--accept', ...cause.match(/(?<=--accept )\S+/g)]);
  expect(removal.result.cause).toMatch(/region switchover us-east-1.*delete-stack [^\n]*mysqltest-us-west-2-mysql/s);
  expect(removal.writes).toEqual(LOCK_WRITES);
}, 900_000);
