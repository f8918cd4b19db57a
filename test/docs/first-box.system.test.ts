/** Runs the procedure that opens docs/aws/assumptions.md against a stand-in account, in a copy of the project. */

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { asArray } from '../../cli/topology/assembly.ts';
import { openProject } from '../cli/deploy/support/project.ts';
import { fixtureEnvironment } from '../fixtures/environments.ts';

const PAGE = readFileSync('docs/aws/assumptions.md', 'utf8');
const [, PROCEDURE = ''] = /```sh\n(.*?)```/s.exec(PAGE) ?? [];
/** Stands in for DNS and the smoke test, and confirms each question. */
const NPX = `npx() { shift; [ "$1" = synth ] || set -- "$@" --yes
  node --require '${resolve('test/e2e/package/support/without-instances.cjs')}' cli/picl-idp.ts "$@"; }`;

test('deploys, releases, rolls back and destroys a box, and leaves no stack and no image', async () => {
  await using cleanup = new AsyncDisposableStack();
  const project = cleanup.adopt(await openProject(fixtureEnvironment('dev')), ({ close }) => close());
  const { account } = project;
  const env = { ...project.env, STAND_IN_NAME_SERVERS: JSON.stringify(project.instances.resolveNs()) };
  const launchedImages: unknown[] = [];
  for (const command of PROCEDURE.trim().split('\n')) {
    await promisify(execFile)('bash', ['-ec', `${NPX}\n${command}`], { cwd: project.root, env });
    const [launch] = account.registry.ofType('AWS::EC2::LaunchTemplate');
    if (command.includes('picl-idp deploy'))
      launchedImages.push(Object(launch?.declared['LaunchTemplateData']).ImageId);
  }
  expect(launchedImages).toEqual(Array(3).fill(expect.stringMatching(/^ami-/)));
  expect(new Set(launchedImages).size).toBe(3);
  expect(account.statusOf('dev-us-east-1-box')).toBe('DELETE_COMPLETE');
  const Filters = [{ Name: 'tag:picl-idp:image', Values: ['dev-service'] }];
  expect(asArray((await account.call('us-east-1', 'ec2:DescribeImages', { Filters }))['Images'])).toEqual([]);
}, 900_000);
