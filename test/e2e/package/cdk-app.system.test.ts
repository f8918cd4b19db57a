/** Installs the package from a git URL into the app of `cdk init`, and uses the manual's examples. The tests run in order. */

import { appendFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { git } from '../../../cli/project/git.ts';
import manifest from '../../../package.json' with { type: 'json' };
import { copyFixtureRegions } from '../../fixtures/copy-regions.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { dev } from '../../fixtures/regions/dev.ts';
import { prod } from '../../fixtures/regions/prod.ts';
import { temporaryFolder } from '../../support/stacks/checkout.ts';
import { cloneWorkingTree, commitAll, edit, openAccount, shellIn } from './support/adopter.ts';

jest.setTimeout(900_000);

const [EXAMPLE = '', ATTACHMENTS = ''] = [
  ...readFileSync('docs/aws/library.md', 'utf8').matchAll(/```ts\n(.*?)```/gs),
].map(([, code]) => code);
const folder = temporaryFolder();
const upstream = cloneWorkingTree(join(folder.path, 'upstream'));
const project = join(folder.path, 'idp');
const APP = join(project, 'bin/idp.ts');
const run = shellIn(project);
const piclIdp = (...args: readonly string[]) => run('npx', 'picl-idp', ...args);

beforeAll(async () => {
  const cdk = resolve('node_modules/aws-cdk/bin/cdk');
  await run(process.execPath, cdk, 'init', 'app', '--language', 'typescript', '--generate-only', '--no-notices');
  await run('npm', 'install', `git+file://${upstream}`, `aws-cdk-lib@${manifest.devDependencies['aws-cdk-lib']}`);
  git(project, 'init', '--initial-branch=master');
});
afterAll(() => folder.remove());

function templatesIn(root: string): Record<string, string> {
  const files = readdirSync(join(root, 'cdk.out')).filter((name) =>
    /^(dev|prod|release)-.*\.template\.json$/.test(name),
  );
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(root, 'cdk.out', name), 'utf8')]));
}

/** Synthesizes these definitions in a clone that has baked nothing. */
async function templatesOfClone(environments: readonly { readonly name: string }[]): Promise<Record<string, string>> {
  git(upstream, 'checkout', 'regions');
  copyFixtureRegions(
    upstream,
    environments.map(({ name }) => name),
  );
  for (const environment of environments) {
    const source = `export const ${environment.name} = ${JSON.stringify(environment)};`;
    writeFileSync(join(upstream, `regions/${environment.name}.ts`), source);
  }
  writeFileSync(join(upstream, 'regions/recorded-images.json'), '{ "service": [], "ring": [] }');
  await shellIn(upstream, { CDK_VALIDATION: 'false' })('npm', 'run', 'synth');
  return templatesIn(upstream);
}

test('importing picl-idp/cdk reads no file but modules, and works from any directory', async () => {
  const script = `const fs = require('node:fs');
    for (const name of ['readFileSync', 'readdirSync', 'existsSync', 'statSync']) {
      const original = fs[name];
      fs[name] = (path, ...rest) => {
        if (!/\\.(c?js|json)$/.test(path) || !String(path).includes('/node_modules/')) console.log(name, path);
        return original(path, ...rest);
      };
    }
    process.cwd = () => { throw new Error('depends on the working directory'); };
    console.log(Object.keys(require('node:module').createRequire(${JSON.stringify(APP)})('picl-idp/cdk')));`;
  expect(await shellIn(folder.path)(process.execPath, '--eval', script)).toBe("[ 'addIdentityService' ]\n");
});

test("the commands run the build command of the app's cdk.json", async () => {
  const config = join(project, 'cdk.json');
  const original = readFileSync(config, 'utf8');
  writeFileSync(config, JSON.stringify({ ...JSON.parse(original), build: 'echo the build failed && false' }));
  await expect(piclIdp('operator-policy', 'dev')).rejects.toThrow('the build failed');
  writeFileSync(config, original);
});

test('an app that does not use the library yet gets a clear error', async () => {
  await expect(piclIdp('operator-policy', 'dev')).rejects.toThrow('does not call addIdentityService of picl-idp/cdk');
});

test("the manual's example compiles, gives the bytes of a clone's template, and runs in the project's Jest", async () => {
  writeFileSync(APP, EXAMPLE);
  await run('npx', 'cdk', 'synth', '--quiet', '--no-notices');
  const templates = templatesIn(project);
  expect(Object.keys(templates)).toEqual(['dev-us-east-1-box.template.json']);
  expect(templates).toEqual(await templatesOfClone([dev]));
  const assertion =
    "test('stacks', () => expect(idp.stacks.map(({ stackName }) => stackName)).toEqual(['dev-us-east-1-box']));";
  writeFileSync(join(project, 'test/idp.test.ts'), `${EXAMPLE}\n${assertion}\n`);
  await run('npm', 'test');
});

test("the commands work beside the project's own stacks, and the guard stops a loss", async () => {
  appendFileSync(APP, `${ATTACHMENTS}\nnew Stack(app, 'Agnostic');\n`);
  expect(await piclIdp('synth')).toMatch(/^all: 1 stacks/m);
  expect(readFileSync(join(project, 'cdk.out/Extras.template.json'), 'utf8')).toContain(
    '"StackName": "dev-us-east-1-box"',
  );
  expect(await piclIdp('cost', 'dev')).toMatch(/^dev: \$\d+/);
  expect(await piclIdp('deploy-policy')).toBe('wrote docs/deploy-policy.json\n');
  expect(await shellIn(join(project, 'lib'))('npx', 'picl-idp', 'operator-policy', 'dev')).toContain('cdk-piclidp-');
  await piclIdp('snapshots');
  commitAll(project);
  edit(APP, (source) => source.replace('volumeGiB: 10', 'volumeGiB: 20'));
  commitAll(project);
  edit(APP, (source) => source.replace('volumeGiB: 20', 'volumeGiB: 15'));
  await expect(piclIdp('guard')).rejects.toThrow(/the snapshots of \w+ are stale/);
  edit(APP, (source) => source.replace("'us-east-1a', id: 'use1-az1'", "'us-east-1b', id: 'use1-az2'"));
  await expect(piclIdp('guard', '--base', 'HEAD^')).rejects.toThrow(/dev-us-east-1-box\/BoxMachineVolume/);
});

test("two regions give a clone's bytes too, and a bake is recorded in the project", async () => {
  const unpinned = JSON.parse(JSON.stringify(prod, (key, value) => (key === 'image' ? undefined : value)));
  const props = `{ environments: [${JSON.stringify(unpinned)}], projectRoot: dirname(__dirname) }`;
  const imports = EXAMPLE.split('\n').filter((line) => line.startsWith('import '));
  writeFileSync(
    APP,
    [...imports, "import { dirname } from 'node:path';", `addIdentityService(new App(), ${props});`].join('\n'),
  );
  // The CDK CLI leaves the templates of removed stacks behind.
  rmSync(join(project, 'cdk.out'), { recursive: true });
  await run('npx', 'cdk', 'synth', '--quiet', '--no-notices');
  expect(templatesIn(project)).toEqual(await templatesOfClone([unpinned]));

  const { account, piclIdp: inAccount } = await openAccount(project, fixtureEnvironment('prod'));
  try {
    await expect(inAccount('doctor', 'prod', '--prerequisites')).rejects.toThrow(
      '--toolkit-stack-name picl-idp-bootstrap --qualifier piclidp',
    );
    await account.cdk('bootstrap', '--app', join(project, 'cdk.out'));
    await inAccount('release', 'pipelines');
    await inAccount('release', 'bake');
  } finally {
    await account.close();
  }
  const { service } = JSON.parse(readFileSync(join(project, 'regions/recorded-images.json'), 'utf8'));
  await shellIn(project, { CDK_VALIDATION: 'false' })('npx', 'picl-idp', 'synth');
  expect(templatesIn(project)['prod-us-east-1-services.template.json']).toContain(service[0].amis['us-east-1']);
});
