/** Upgrades environments that plain `cdk deploy` created from a released commit's templates, and rolls them back. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { readBaseSnapshots } from '../../../cli/guard/base.ts';
import { API_RULES } from '../../../cli/topology/api-rules.ts';
import { readAssembly, stacksOf } from '../../../cli/topology/assembly.ts';
import { environmentSchema } from '../../../regions/schema.ts';
import { loadtest } from '../../fixtures/regions/loadtest.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { DEPLOYED, openProject } from './support/project.ts';

const OLD_HASH = 'abcdef0123456789';
const WITHOUT_SYNC = 'delete mysqltest.shape.twoRegions.sync;\n';

test.each([
  ['a014994', loadtest, { store: 'cassandra', applied: 3, required: 2 }, 'cluster migrate loadtest'],
  ['3c2abfa', loadtest, { store: 'cassandra', applied: 6, required: 2 }, 'cluster migrate loadtest'],
  ['20e5f06', mysqltest, { store: 'mysql', applied: 2, required: 2 }, 'cluster migrate mysqltest --store mysql'],
] as const)(
  'from %s',
  async (commit, definition, schema, migrate) => {
    const { name, account, regions } = definition;
    await using cleanup = new AsyncDisposableStack();
    const project = cleanup.adopt(await openProject(environmentSchema.parse(definition)), ({ close }) => close());
    const { templates } = readBaseSnapshots(commit, '.');
    project.assembly('released', (template, file) => {
      const released = templates.get(file.replace('.template.json', ''));
      return released === undefined ? template : JSON.stringify(released).replaceAll('<hash>', OLD_HASH);
    });
    const app = join(project.root, 'released');
    const stackNames = stacksOf(readAssembly(app), name).flatMap((stack) =>
      templates.has(stack.name) ? stack.name : [],
    );
    const cdk = async (...command: string[]) => {
      const { code, output } = await project.account.cdk(...command, '--app', app);
      expect(code === 0 ? '' : output.slice(-2000)).toBe('');
    };
    project.account.enforce([]);
    await cdk('bootstrap', ...regions.map((region) => `aws://${account}/${region.name}`));
    await cdk('deploy', `${name}-*-secrets`);
    // Aurora needs its master password at creation.
    if (schema.store === 'mysql') {
      const options = { cwd: project.root, env: project.account.env };
      project.edit('regions/mysqltest.ts', (source) => source + WITHOUT_SYNC);
      await promisify(execFile)(process.execPath, ['cli/picl-idp.ts', 'keys', 'init', name], options);
      project.edit('regions/mysqltest.ts', (source) => source.replace(WITHOUT_SYNC, ''));
    }
    await cdk('deploy', '--exclusively', ...stackNames, '--concurrency', '4');
    project.account.enforce(API_RULES);
    const runsOldImage = () =>
      regions.map((region) => project.templateOf(`${name}-${region.name}-services`).includes(OLD_HASH));
    project.instances.readSchema = () => schema;

    const { result, commands } = await project.deploy(['--yes', '--defer-restarts', ...project.assembly('current')]);
    expect(result).toEqual(DEPLOYED);
    const addsSync = 'sync' in definition.shape.twoRegions;
    expect(commands).toEqual([migrate, `logs init ${name}`, ...(addsSync ? [`sync init ${name}`] : [])]);
    expect(runsOldImage()).toEqual([false, false]);

    expect((await project.deploy(['--rollback', '--yes'])).result).toEqual({ code: 0, outcome: 'rolled-back' });
    expect(runsOldImage()).toEqual([true, true]);
    for (const layer of addsSync ? ['syncdb', 'sync'] : [])
      expect(project.account.statusOf(`${name}-us-east-1-${layer}`)).toBe('CREATE_COMPLETE');
  },
  1_200_000,
);
