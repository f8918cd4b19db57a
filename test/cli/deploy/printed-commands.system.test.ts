/** Deploys clusters from a clone with only the commands that `deploy --plan` prints. The tests run in order. */

import { cpSync, globSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { withKind } from '../../../regions/schema.ts';
import { single } from '../../fixtures/regions/single.ts';
import { type OperatorShell, openOperatorShell } from './support/printed-commands.ts';
import { DEPLOYED, LOCK_WRITES, openProject, type Project, UNCHANGED } from './support/project.ts';

jest.setTimeout(1_200_000);

let project: Project;
let shell: OperatorShell;

beforeAll(async () => {
  const environment = withKind(single);
  project = await openProject(environment);
  // In a clone, npx can run the package's `prepare` script.
  for (const file of ['.npmrc', ...globSync('tsconfig.*.json')]) cpSync(file, join(project.root, file));
  shell = await openOperatorShell(project.root, project.account, environment);
});
afterAll(() => project.close());

test('deploy-policy --upload rejects an unknown environment', () =>
  expect(shell.run('npx picl-idp deploy-policy --upload other')).rejects.toThrow(/other.*single/));

test('the printed commands run as they are, up to those that need instances', async () => {
  expect(await shell.follow(await shell.plan())).toEqual([
    'npx picl-idp logs init single',
    'npx picl-idp cluster init single',
    'npx picl-idp smoke-test single --region us-east-1',
  ]);
  expect(project.account.statusOf('single-us-east-1-services')).toBe('CREATE_COMPLETE');
});

test('picl-idp deploy then finds no policy, stack or secret missing, and takes the environment over', async () => {
  const { result, plan, writes } = await project.deploy(['--yes', '--assembly', 'cdk.out']);
  expect(result).toEqual(DEPLOYED);
  expect(plan.steps).toMatchObject([
    { title: 'smoke-test us-east-1, and watch its alarms' },
    { title: 'set up OpenSearch' },
  ]);
  expect(writes.filter((write) => !write.endsWith('/picl-idp.deploys/single.json.gz'))).toEqual(LOCK_WRITES);
  expect((await project.deploy(['--plan'])).result).toEqual(UNCHANGED);
});
