/** Uses both entry points of the packed package on the oldest Node that programs for released versions use. */

import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { startBox } from '../../../tools/rigs/box.ts';
import { dev } from '../../fixtures/regions/dev.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { prod } from '../../fixtures/regions/prod.ts';
import { temporaryFolder } from '../../support/stacks/checkout.ts';
import { cloneWorkingTree, shellIn } from './support/adopter.ts';

jest.setTimeout(900_000);

/** From npm, so that the host's own Node does not matter. */
const NODE_PACKAGE = `node-linux-${process.arch}@20.18.0`;

const folder = temporaryFolder();
const upstream = cloneWorkingTree(join(folder.path, 'upstream'));
const packageRoot = join(folder.path, 'package');
const oldNode = join(folder.path, 'node/package/bin/node');
const run = shellIn(packageRoot, { CDK_VALIDATION: 'false' });
const runModule = (node: string, script: string) => run(node, '--input-type=module', '--eval', script);

beforeAll(async () => {
  const inNodeFolder = shellIn(join(folder.path, 'node'));
  const nodeArchive = await inNodeFolder('npm', 'pack', '--silent', NODE_PACKAGE);
  await inNodeFolder('tar', '--extract', '--file', nodeArchive.trim(), 'package/bin/node');
  const archive = await shellIn(upstream)('npm', 'pack', '--ignore-scripts=false', '--silent');
  await run('tar', '--extract', '--file', join(upstream, archive.trim()), '--directory', folder.path);
  symlinkSync(resolve('node_modules'), join(packageRoot, 'node_modules'));
});
afterAll(() => folder.remove());

test('picl-idp signs a user up', async () => {
  const box = await startBox({ isInMemory: true });
  const script = `import { createAccountsClient } from 'picl-idp';
    const client = createAccountsClient({ url: '${box.accountsUrl}' });
    console.log((await client.createAccount({ email: 'ana@example.org', password: 'a long password' })).uid);`;
  expect(await runModule(oldNode, script).finally(() => box.stop())).toMatch(/^[0-9a-f]{32}\n$/);
});

test('picl-idp/cdk synthesizes the same templates as on the pinned Node', async () => {
  const environments = JSON.stringify([dev, mysqltest, prod], (key, value) => (key === 'image' ? undefined : value));
  const projectRoot = join(folder.path, 'project');
  await shellIn(projectRoot)('touch', 'cdk.json');
  const templatesOn = async (node: string, outdir: string) => {
    const script = `import { App } from 'aws-cdk-lib';
      import { addIdentityService } from 'picl-idp/cdk';
      const app = new App(${JSON.stringify({ outdir })});
      addIdentityService(app, { environments: ${environments}, projectRoot: ${JSON.stringify(projectRoot)} });
      app.synth();`;
    await runModule(node, script);
    const files = readdirSync(outdir).filter((name) => name.endsWith('.template.json'));
    return Object.fromEntries(files.map((name) => [name, readFileSync(join(outdir, name), 'utf8')]));
  };
  const templates = await templatesOn(oldNode, join(projectRoot, 'old'));
  expect(Object.keys(templates)).toContain('dev-us-east-1-box.template.json');
  expect(templates).toEqual(await templatesOn(process.execPath, join(projectRoot, 'pinned')));
});
