/** Deploys a box with the real CDK CLI through a company's bootstrap. The tests run in order. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { DEPLOYED, LOCK_WRITES, openProject, type Project } from './support/project.ts';

jest.setTimeout(600_000);

const dev = fixtureEnvironment('dev');
let project: Project;
let options: readonly string[];

beforeAll(async () => {
  project = await openProject(dev);
  project.edit('cdk.json', (source) => source.replace('"piclidp"', '"hnb659fds"'));
  options = ['--yes', ...project.assembly('first')];
});
afterAll(() => project.close());

test("a deploy stops while the region lacks the bootstrap of the company's qualifier", async () => {
  const { result, writes } = await project.deploy(options);
  expect(result.cause).toContain('have the owner of that qualifier bootstrap us-east-1');
  expect(writes).toEqual(LOCK_WRITES);
});

test("a deploy uses the company's bootstrap, leaves it unchanged, and warns", async () => {
  const { account } = project;
  const target = [`aws://${dev.account}/us-east-1`, '--app', `${project.root}/first`];
  const names = ['--toolkit-stack-name', 'CDKToolkit', '--qualifier', 'hnb659fds'];
  expect(await account.cdk('bootstrap', ...target, ...names)).toMatchObject({ code: 0 });
  const template = project.templateOf('CDKToolkit');

  const { result, plan, writes } = await project.deploy(options);
  expect(result).toEqual(DEPLOYED);
  expect(plan.warnings).toContainEqual(expect.stringMatching(/CDKToolkit .* is shared .* AdministratorAccess/));
  expect(writes).not.toContain('CreatePolicy');
  expect(account.statusOf('CDKToolkit')).toBe('CREATE_COMPLETE');
  expect(project.templateOf('CDKToolkit')).toBe(template);
  expect(account.statusOf('picl-idp-bootstrap')).toBeUndefined();
});
