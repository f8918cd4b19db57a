/** Runs `npm run guard` and `npm run snapshots` in a temporary git repository. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { findBase } from '../../../cli/guard/base.ts';
import { createSnapshots, filesBelow } from '../../../cli/guard/snapshot.ts';
import { SNAPSHOTS } from '../../../cli/project/paths.ts';
import { copyFixtureRegions } from '../../fixtures/copy-regions.ts';
import { checkout, type RunResult, runIn, temporaryFolder } from '../../support/stacks/checkout.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

const TEST_TIMEOUT_MS = 120_000;
const environment = { PATH: process.env['PATH'] ?? '' };
const folder = temporaryFolder();
const root = join(folder.path, 'repository');
const DATA = join(root, SNAPSHOTS, 'prod/us-east-1-data.json');

const git = (...parameters: readonly string[]) =>
  execFileSync('git', ['-c', 'user.name=x', '-c', 'user.email=x@localhost', ...parameters], {
    cwd: root,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  }).trim();
const run = (program: string, ...parameters: readonly string[]): RunResult =>
  runIn(root, ['cli/picl-idp.ts', program, ...parameters], { environment });

beforeAll(() => {
  checkout(root);
  // One environment is enough for these tests.
  copyFixtureRegions(root, ['prod']);
  writeFileSync(join(root, '.gitignore'), 'node_modules\ndist\n.build\n');
  git('init', '--quiet', '--initial-branch=main');
  git('add', '.');
  git('commit', '--quiet', '--message', 'sources');
});
afterAll(() => folder.remove());

describe('before there are snapshots', () => {
  test.each([
    ['guard', '--base', 'HEAD'],
    ['review', 'HEAD'],
  ])('%s exits with 2 and prints the fix', (program, ...parameters) => {
    const { code, stdout, stderr } = run(program, ...parameters);
    expect(stderr).toMatch(/^\w+: [0-9a-f]{12} has no snapshots in .* run `npx picl-idp snapshots` and commit/);
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
  });

  test('guard rejects an unknown base commit', () => {
    const { code, stderr } = run('guard', '--base', 'nowhere');
    expect(stderr).toBe('guard: --base: got nowhere, allowed: a commit of this repository\n');
    expect(code).toBe(2);
  });
});

describe('snapshots', () => {
  test(
    'are created, updated or removed as needed, and other files are unchanged',
    () => {
      const kept = sharedStacks().filter((stack) => stack.environment === 'prod' || stack.environment === undefined);
      for (const [path, snapshot] of createSnapshots(kept)) {
        mkdirSync(dirname(join(root, SNAPSHOTS, path)), { recursive: true });
        writeFileSync(join(root, SNAPSHOTS, path), snapshot);
      }
      const files = filesBelow(join(root, SNAPSHOTS));
      expect(files).toContain('prod/us-east-1-data.json');
      const text = readFileSync(DATA, 'utf8');
      writeFileSync(DATA, text.replace('us-east-1a', 'us-east-1b'));
      rmSync(join(root, SNAPSHOTS, 'prod/us-west-2-data.json'));
      mkdirSync(join(root, SNAPSHOTS, 'gone'));
      writeFileSync(join(root, SNAPSHOTS, 'gone/us-east-1.json'), '{}');
      expect(run('snapshots').stdout).toBe(
        'changed prod/us-east-1-data.json\nnew     prod/us-west-2-data.json\nnew     operator-settings.json\nnew     test/stacks/settings.json\nremoved gone/us-east-1.json\n',
      );
      expect(filesBelow(join(root, SNAPSHOTS))).toEqual(['operator-settings.json', ...files]);
      expect(readFileSync(DATA, 'utf8')).toBe(text);
    },
    TEST_TIMEOUT_MS,
  );
});

describe("guard, after a volume's logical id has changed", () => {
  let resource: string;
  beforeAll(() => {
    const text = readFileSync(DATA, 'utf8');
    const [, id = ''] = /"(RingRing1NodeVolume\w+)": \{/.exec(text) ?? [];
    writeFileSync(DATA, text.replaceAll(id, 'VolumeBefore'));
    git('add', '.');
    git('commit', '--quiet', '--message', 'snapshots');
    resource = 'prod-us-east-1-data/VolumeBefore';
  });

  test(
    'fails, and first prints the lost resource and how to accept the change',
    () => {
      const { code, stdout } = run('guard', '--base', 'HEAD');
      expect(code).toBe(1);
      const lines = stdout.split('\n');
      expect(lines[0]).toBe('Stateful resources that would be orphaned:');
      expect(lines[1]).toMatch(
        new RegExp(
          `^ {2}${resource} \\(AWS::EC2::Volume\\) is left behind; it appears to be renamed to RingRing1NodeVolume\\w+,`,
        ),
      );
      expect(lines[2]).toBe(
        `    It stays in the account with its data, is billed until you delete it, and its name may conflict with a later deploy. If this is intended: --accept ${resource}`,
      );
      expect(stdout).toMatch(
        /^Stacks that differ from [0-9a-f]{12}:\n {2}prod-us-east-1-data: 1 added, \d+ changed, 1 removed$/m,
      );
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'passes with --accept, and lists the loss in its JSON output',
    () => {
      const { code, stdout } = run('guard', '--base', 'HEAD', '--json', '--accept', resource);
      expect(code).toBe(0);
      expect(JSON.parse(stdout)).toMatchObject({
        base: git('rev-parse', 'HEAD'),
        refused: [],
        refusedByAws: [],
        losses: [{ resource, type: 'AWS::EC2::Volume', fate: 'is left behind' }],
        stacks: [{ stack: 'prod-us-east-1-data', state: 'changed', added: 1, removed: 1 }],
      });
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'rejects --accept for an unaffected resource',
    () => {
      const { code, stderr } = run('guard', '--base', 'HEAD', '--accept', resource, 'prod-us-east-1-data/Nothing');
      expect(stderr).toBe(
        'guard: --accept: got prod-us-east-1-data/Nothing, allowed: a resource or stack that the guard rejects\n',
      );
      expect(code).toBe(2);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'fails if AWS would reject the change, even though nothing is lost',
    () => {
      const regions = join(root, 'regions/prod.ts');
      const text = readFileSync(regions, 'utf8');
      writeFileSync(regions, text.replace('volumeGiB: 200', 'volumeGiB: 100'));
      const { code, stdout } = run('guard', '--base', 'HEAD', '--accept', resource);
      writeFileSync(regions, text);
      expect(stdout).toMatch(
        /^Changes that AWS would reject:\n {2}prod-us-east-1-data\/RingRing2NodeVolume\w+ shrinks from 200 to 100 GiB\. /,
      );
      expect(code).toBe(1);
    },
    TEST_TIMEOUT_MS,
  );

  test('compares with the previous commit on main if the working tree is clean', () => {
    expect(findBase(undefined, root)).toBe(git('rev-parse', 'HEAD^'));
    writeFileSync(join(root, 'tsconfig.json'), '{}');
    expect(findBase(undefined, root)).toBe(git('rev-parse', 'HEAD'));
    git('checkout', '--', 'tsconfig.json');
  });

  test('compares a branch with its merge base', () => {
    const left = git('rev-parse', 'HEAD');
    git('checkout', '--quiet', '-b', 'work');
    git('commit', '--quiet', '--allow-empty', '--message', 'work');
    expect(git('rev-parse', 'HEAD')).not.toBe(left);
    expect(findBase(undefined, root)).toBe(left);
    expect(findBase('HEAD', root)).toBe(git('rev-parse', 'HEAD'));
  });
});

describe('guard, after the account has changed', () => {
  beforeAll(() => {
    git('checkout', '--quiet', '-b', 'adopt');
    run('snapshots');
    git('commit', '--quiet', '--all', '--message', 'current snapshots');
    for (const file of ['prod.ts', 'recorded-images.json'].map((name) => join(root, 'regions', name)))
      writeFileSync(file, readFileSync(file, 'utf8').replaceAll('333333333333', '987654321098'));
  }, TEST_TIMEOUT_MS);
  afterAll(() => void git('checkout', '--quiet', '--force', 'main'));

  test(
    'fails until the change declares the environment never deployed',
    () => {
      const refused = run('guard', '--base', 'HEAD');
      expect(refused.stdout).toMatch(/prod-\S+-data moves from account \d{12} to 987654321098\./);
      expect(refused.code).toBe(1);
      writeFileSync(join(root, 'regions/accepted-changes.txt'), 'never-deployed prod releases\n');
      const accepted = run('guard', '--base', 'HEAD');
      expect(accepted.stdout).toContain('they were never deployed:\n  prod\n  releases\n');
      expect(accepted.code).toBe(0);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'refuses a base that was committed without its snapshots',
    () => {
      const fresh = git('rev-parse', 'HEAD').slice(0, 12);
      git('add', '.');
      git('commit', '--quiet', '--message', 'another account');
      const { code, stderr } = run('guard', '--base', 'HEAD');
      expect(stderr).toMatch(/^guard: the snapshots of [0-9a-f]{12} are stale: its sources synthesize prod-/);
      expect(stderr).toContain(`Pass ${fresh} as the base commit`);
      expect(code).toBe(2);
    },
    TEST_TIMEOUT_MS,
  );

  test(
    'compares later changes with the commit that declared it never deployed',
    () => {
      run('snapshots');
      git('commit', '--quiet', '--all', '--amend', '--no-edit');
      expect(run('guard').code).toBe(0);
      const file = join(root, 'regions/prod.ts');
      writeFileSync(file, readFileSync(file, 'utf8').replace('volumeGiB: 200', 'volumeGiB: 100'));
      const { code, stdout } = run('guard');
      expect(stdout).toContain('shrinks from 200 to 100 GiB');
      expect(stdout).toContain(`compared with ${git('rev-parse', 'HEAD').slice(0, 12)}.`);
      expect(code).toBe(1);
    },
    TEST_TIMEOUT_MS,
  );
});

test(
  'declaring one environment never deployed hides no change to another',
  () => {
    git('checkout', '--quiet', '-B', 'main', 'adopt^');
    git('checkout', '--quiet', '-b', 'mixed');
    const file = join(root, 'regions/prod.ts');
    writeFileSync(file, readFileSync(file, 'utf8').replace('volumeGiB: 200', 'volumeGiB: 100'));
    writeFileSync(join(root, 'regions/accepted-changes.txt'), 'never-deployed releases\n');
    run('snapshots');
    git('add', '.');
    git('commit', '--quiet', '--message', 'smaller volumes');
    git('commit', '--quiet', '--allow-empty', '--message', 'later work');
    expect(run('guard')).toMatchObject({ code: 1, stdout: expect.stringContaining('shrinks from 200 to 100 GiB') });
  },
  TEST_TIMEOUT_MS,
);

test(
  'the review repeats a warning in its Markdown and its JSON',
  () => {
    const file = join(root, 'bin/idp.ts');
    const original = readFileSync(file, 'utf8');
    const withStage = original.replace('createTopology(app,', "createTopology(new Stage(app, 'Extra') && app,");
    writeFileSync(file, `import { Stage } from 'aws-cdk-lib';\n${withStage}`);
    const markdown = run('review', 'HEAD');
    const json = run('review', 'HEAD', '--json');
    writeFileSync(file, original);
    const warning =
      'snapshots, the review and the guard ignore the stacks in the Stage Extra. Check them with `npx cdk diff`.';
    expect(markdown.stdout.split('\n\n')[2]?.trimEnd()).toBe(`**Warning:** ${warning}`);
    expect(JSON.parse(json.stdout).warnings).toEqual([warning]);
  },
  TEST_TIMEOUT_MS,
);

describe('with an invalid environment', () => {
  const expectedLines = [
    'invalid environment configuration:',
    '  prod.regions[1].cidr: got "10.20.0.0/16", CIDR ranges in one account must not overlap (prod.regions[0] uses this range)',
  ];
  const file = join(root, 'regions/prod.ts');
  let original = '';
  beforeAll(() => {
    original = readFileSync(file, 'utf8');
    writeFileSync(file, original.replace("'10.21.0.0/16'", "'10.20.0.0/16'"));
  });
  afterAll(() => writeFileSync(file, original));

  test('guard prints the validation errors and exits with 2 without comparing', () => {
    const { code, stdout, stderr } = run('guard', '--base', 'HEAD');
    expect(stderr.split('\n').slice(0, 2)).toEqual(expectedLines);
    expect(stderr.trimEnd().split('\n').at(-1)).toBe('guard: the templates could not be synthesized');
    expect(stderr).not.toContain('    at ');
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
  });

  test('synth prints the validation errors without a stack trace', () => {
    const { code, stdout, stderr } = run('synth');
    expect(stderr.trimEnd().split('\n').slice(0, 2)).toEqual(expectedLines);
    expect(stderr).not.toContain('    at ');
    expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  });
});
