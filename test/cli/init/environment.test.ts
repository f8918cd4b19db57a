/** Tests the environments that `picl-idp init` builds, their source text, and their place in the list. */

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInThisContext } from 'node:vm';
import { describe, expect, jest, test } from '@jest/globals';
import { type Answers, buildEnvironment, describeTradeOffs, withBudget } from '../../../cli/init/environment.ts';
import { chooseNames, withEnvironment } from '../../../cli/init/register.ts';
import { conflictingSamples } from '../../../cli/init/samples.ts';
import { environmentSource } from '../../../cli/init/source.ts';
import { inTransaction, writeFile } from '../../../cli/init/transaction.ts';
import { syncNodesOf } from '../../../regions/derived.ts';
import { environmentFaults } from '../../../regions/environments.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { answersFor, BOX, CLUSTERS } from './topologies.ts';

test.each([BOX, ...CLUSTERS])('$size, $store, Sync $sync, in $regions: satisfies the schema and the rules', (one) =>
  expect(environmentFaults([buildEnvironment(answersFor(one), [])])).toEqual([]),
);

test.each([BOX, ...CLUSTERS.slice(0, 1)])('$size: only the operator can sign up', (one) =>
  expect(buildEnvironment(answersFor(one), [])).toMatchObject({ signUp: 'closed', signUpAllow: ['ops@example.com'] }),
);

test('each serving region gets a storage node', () => {
  const counts = CLUSTERS.filter(({ sync }) => sync).map(
    (one) => `${one.size} ${syncNodesOf(buildEnvironment(answersFor(one), [])).length}`,
  );
  expect(new Set(counts)).toEqual(new Set(['one-region 1', 'two-regions 2']));
});

test('MySQL is recommended only in place of Cassandra in one region', () => {
  const advised = [BOX, ...CLUSTERS].filter((one) => describeTradeOffs(one).includes('--store mysql is recommended'));
  expect(advised.map(({ size, store }) => `${size} ${store}`)).toEqual([
    'one-region cassandra',
    'one-region cassandra',
  ]);
});

test('both budgets leave room above the estimate', () =>
  expect(
    withBudget(buildEnvironment(answersFor(CLUSTERS[0]), []), {
      dollarsAMonth: 2001,
      syncDollarsAMonth: 600,
      users: 1,
    }),
  ).toMatchObject({ budgetDollarsAMonth: 2110, shape: { twoRegions: { sync: { budgetDollarsAMonth: 900 } } } }));

test('a second environment gets other networks, and the images of the first', () => {
  const first = buildEnvironment(answersFor(CLUSTERS[4]), []);
  const publicZone = { id: 'ZSECOND000', name: 'example.net' };
  const changes = { name: 'staging', account: '210987654321', domain: 'example.net', publicZone };
  const second = buildEnvironment(answersFor(CLUSTERS[0], changes), [first]);
  expect(second.regions.map(({ cidr }) => cidr)).toEqual(['10.103.0.0/16']);
  expect(second.imagesAccount).toBe('123456789012');
  expect(environmentFaults([first, second])).toEqual([]);
});

test('the source text evaluates to the environment, and Biome leaves it unchanged', () => {
  const environments = [BOX, ...CLUSTERS].map((one) => buildEnvironment(answersFor(one), []));
  const sources = environments.map((environment) => environmentSource(environment, 'live', true));
  const literals = sources.map((source) => /= (\{.*\}) as const/s.exec(source)?.[1]);
  expect(JSON.parse(runInThisContext(`JSON.stringify([${literals}])`))).toEqual(
    environments.map(({ kind: _, ...definition }) => definition),
  );
  const input = sources.join('\n');
  const formatted = execFileSync('node_modules/.bin/biome', ['format', '--stdin-file-path=regions/live.ts'], { input });
  expect(String(formatted)).toBe(input);
});

describe('the list of environments', () => {
  const samples = ['dev', 'loadtest', 'prod'].map((name) => fixtureEnvironment(name));
  const conflicts = (answers: Answers) =>
    conflictingSamples(buildEnvironment(answers, []), samples).map(({ name }) => name);

  test('loses only the samples that have the same name, or bake in another account', () => {
    expect(conflicts(answersFor(BOX))).toEqual([]);
    expect(conflicts(answersFor(BOX, { name: 'dev' }))).toEqual(['dev']);
    expect(conflicts(answersFor(CLUSTERS[0]))).toEqual(['prod']);
  });

  test.each([
    ['unusedname', 'regions/unusedname.ts', 'unusedname'],
    ['schema', 'regions/schema-environment.ts', 'schema'],
    ['default', 'regions/default.ts', 'defaultConfig'],
    ['validate', 'regions/validate.ts', 'validateConfig'],
  ])('can import an environment named %s', (name, file, exportName) =>
    expect(chooseNames(name, "import './schema.ts';\nfunction validate() {}")).toEqual({ file, exportName }),
  );

  test('gains a sorted import and an entry', () => {
    const first = withEnvironment(
      '/** A. */\n\nconst ENVIRONMENTS = [];\n',
      { file: 'regions/m.ts', exportName: 'm' },
      [],
    );
    const second = withEnvironment(first, { file: 'regions/z.ts', exportName: 'z' }, []);
    expect(withEnvironment(second, { file: 'regions/b.ts', exportName: 'b' }, ['m'])).toBe(
      "/** A. */\n\nimport { b } from './b.ts';\nimport { z } from './z.ts';\n\nconst ENVIRONMENTS = [z, b];\n",
    );
  });
});

test('a step that fails leaves no change behind', async () => {
  const printed = jest.spyOn(console, 'error').mockImplementation(() => {});
  const kept = tempDir();
  const added = join(tempDir(), 'new');
  for (const name of ['changed', 'removed/file']) writeFile(join(kept, name), name);
  const change = inTransaction([kept, added], async (run) => {
    for (const path of [join(kept, 'changed'), join(kept, 'a/b'), join(added, 'c')]) writeFile(path, 'new');
    await run('Removing', ['rm', '-r', join(kept, 'removed')]);
    await run('Failing', ['false']);
  });
  await expect(change).rejects.toThrow('init failed, and undid its changes');
  expect(readdirSync(kept, { recursive: true }).sort()).toEqual(['changed', 'removed', 'removed/file']);
  expect([readFileSync(join(kept, 'changed'), 'utf8'), existsSync(added)]).toEqual(['changed', false]);
  printed.mockRestore();
});
