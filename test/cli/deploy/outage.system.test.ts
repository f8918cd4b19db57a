/** Changes the sources after a deploy with recorded images, and then deploys without a bake. The tests run in order. */

import { cpSync, globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { git } from '../../../cli/project/git.ts';
import { readAssembly } from '../../../cli/topology/assembly.ts';
import { commitAll } from '../../e2e/package/support/adopter.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { runbookSection } from '../../support/runbook.ts';
import { type OperatorShell, openOperatorShell } from './support/printed-commands.ts';
import { openProject, type Project } from './support/project.ts';

jest.setTimeout(1_200_000);

const STACK = 'dev-us-east-1-box';
const AMI = 'ami-0a000001';
let project: Project;
let shell: OperatorShell;
let recordingCommit: string;

beforeAll(async () => {
  const environment = { ...fixtureEnvironment('dev'), images: 'recorded' as const };
  project = await openProject(environment);
  for (const file of globSync(['.npmrc', 'tsconfig.*.json'])) cpSync(file, join(project.root, file));
  writeFileSync(join(project.root, '.gitignore'), 'node_modules\ndist\npackage-dist\n.build\ncdk.out\n');
  project.edit('regions/dev.ts', (source) => source.replace("images: 'built'", "images: 'recorded'"));
  commitAll(project.root);
  shell = await openOperatorShell(project.root, project.account, environment);
  await shell.run(`npx picl-idp release record --service us-east-1=${AMI} && npx picl-idp synth`);
  const assembly = join(project.root, 'cdk.out');
  await project.account.addImagesOf(readAssembly(assembly));
  expect(await project.account.cdk('bootstrap', '--app', assembly)).toMatchObject({ code: 0 });
  const deploy = ['deploy', '--app', assembly, STACK, '--require-approval', 'never'];
  expect(await project.account.cdk(...deploy)).toMatchObject({ code: 0 });
  commitAll(project.root);
  recordingCommit = git(project.root, 'rev-parse', '--short', 'HEAD').trim();
  project.edit('app/mail/texts.ts', (source) => `${source}// changed\n`);
  commitAll(project.root);
});
afterAll(() => project.close());

test('a plain cdk deploy of newer sources is refused, with the bake command and the recording commit', async () => {
  const deployed = project.templateOf(STACK);
  const refusal = await shell.run(`npx cdk deploy --exclusively ${STACK}`).catch(String);
  expect(refusal).toContain('has another release than these sources. To deploy them, run: npx picl-idp release');
  expect(refusal).toContain(`start from commit ${recordingCommit}, which recorded them`);
  expect((await shell.run(/git log .*\.json/.exec(refusal)?.[0] ?? 'false')).trim()).toBe(recordingCommit);
  expect(project.templateOf(STACK)).toBe(deployed);
});

test("the runbook's commands deploy a new setting without a bake", async () => {
  const section = runbookSection('Deploy without a bake');
  // `npm ci` is left out, because the project shares this clone's packages.
  const [switchCommit, diff, deploy] = section.match(/^git .*|(?<=`)npx cdk [^`]+/gm) ?? [];
  const run = (command = 'false') => shell.run(`${command.replace('STACK', STACK)} 2>&1`);
  await run(switchCommit);
  project.edit('regions/dev.ts', (source) => source.replace('t4g.small', 't4g.large'));
  const differences = await run(diff);
  expect(differences).toContain('t4g.large');
  expect(differences).not.toContain('ImageNotBaked');
  await run(deploy);
  expect(project.templateOf(STACK)).toContain('"InstanceType":"t4g.large"');
  expect(project.templateOf(STACK)).toContain(AMI);
});
