/**
 * Edits the CDK app of a clone and of a project from `init`, and compares the review, the snapshot test and the guard
 * with what the real CDK CLI writes. Each has one box with recorded images, which gives two stacks to tell apart.
 */

import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { git } from '../../../cli/project/git.ts';
import { copyFixtureRegions } from '../../fixtures/copy-regions.ts';
import { temporaryFolder } from '../../support/stacks/checkout.ts';
import { cloneWorkingTree, commitAll, edit, INIT_ANSWERS, shellIn } from './support/adopter.ts';

jest.setTimeout(900_000);

const BOX = 'dev-us-east-1-box';
const RELEASE = 'release-us-east-1';
const VARIABLES = {
  AWS_EC2_METADATA_DISABLED: 'true',
  CDK_DISABLE_CLI_TELEMETRY: 'true',
  CDK_VALIDATION: 'false',
  // Any bundling fails, as on a host without Docker.
  CDK_DOCKER: 'false',
  // The snapshot test runs with a name filter, which CI would report as skipped tests.
  CI: '',
};

const folder = temporaryFolder();
afterAll(() => folder.remove());

interface Project {
  readonly root: string;
  /** The program of `picl-idp`. */
  readonly cli: string;
  readonly snapshotTest: readonly string[];
  /** What the snapshot test prints for a stack that differs. */
  failureOf(snapshotFile: string): string;
  /** Runs the statements after the stacks have been created. They can use `app` and `cdk`. */
  addToApp(statements: string): void;
}

interface Edit {
  readonly kind: string;
  apply(project: Project): void;
  readonly stacks: readonly string[];
  /** What the guard reports, if the edit endangers data. */
  readonly finding?: RegExp;
}

function replaceIn(root: string, file: string, from: string | RegExp, to: string): void {
  edit(join(root, file), (source) => {
    expect(source).toMatch(from);
    return source.replace(from, to);
  });
}

const IMPORT_CDK = "import * as cdk from 'aws-cdk-lib';\n";
const BOX_STACK = `app.node.findChild('${BOX}')`;

const EDITS: readonly Edit[] = [
  {
    kind: 'an Aspect',
    apply: ({ addToApp }) =>
      addToApp(`cdk.Aspects.of(app).add({ visit(node) {
        if (node instanceof cdk.aws_imagebuilder.CfnImageRecipe) node.workingDirectory = '/var/tmp';
      } });`),
    stacks: [RELEASE],
  },
  {
    kind: 'a removal policy',
    apply: ({ addToApp }) => addToApp('cdk.RemovalPolicies.of(app).destroy();'),
    stacks: [BOX, RELEASE],
    finding: /BoxMachineVolume\w+ \(AWS::EC2::Volume\).* retained/,
  },
  {
    kind: 'an escape hatch',
    apply: ({ addToApp }) =>
      addToApp(`for (const node of ${BOX_STACK}.node.findAll())
        if (node instanceof cdk.aws_ec2.CfnVolume) node.addPropertyOverride('AvailabilityZone', 'us-east-1b');`),
    stacks: [BOX],
    finding: /BoxMachineVolume\w+ .*AvailabilityZone/,
  },
  {
    kind: 'a context value',
    apply: ({ root }) =>
      replaceIn(root, 'cdk.json', '"context": {', '$& "@aws-cdk/core:permissionsBoundary": { "name": "company" },'),
    stacks: [BOX, RELEASE],
  },
  {
    kind: 'a new construct',
    apply: ({ addToApp }) => addToApp(`new cdk.aws_sns.Topic(${BOX_STACK}, 'Reports');`),
    stacks: [BOX],
  },
  {
    kind: "an environment's field",
    apply: ({ root }) => replaceIn(root, 'regions/dev.ts', /volumeGiB: \d+/, 'volumeGiB: 9'),
    stacks: [BOX],
    finding: /BoxMachineVolume\w+ shrinks from \d+ to 9 GiB/,
  },
];

const LIBRARY_EDIT: Edit = {
  kind: 'a construct of lib/',
  apply: ({ root }) => replaceIn(root, 'lib/image/image-recipe.ts', /(LOG_RETENTION_DAYS =) 30/, '$1 60'),
  stacks: [RELEASE],
};

/** Runs a Node program. @returns its exit code, and its stdout or, after a failure, all of its output. */
function runIn({ root }: Project, ...args: readonly string[]): Promise<{ code: unknown; output: string }> {
  return shellIn(root, VARIABLES)(process.execPath, ...args).then(
    (output) => ({ code: 0, output }),
    (error: Error) => ({ code: Object(error.cause).code, output: error.message }),
  );
}

async function outputOf(project: Project, ...args: readonly string[]): Promise<string> {
  const { code, output } = await runIn(project, ...args);
  if (code !== 0) throw new Error(output);
  return output;
}

/** @returns the templates that the CDK CLI writes, by stack name. */
async function cdkTemplates(project: Project): Promise<ReadonlyMap<string, string>> {
  const assembly = join(folder.path, 'assembly');
  rmSync(assembly, { recursive: true, force: true });
  const options = ['--quiet', '--no-notices', '--no-lookups', '--output', assembly];
  await shellIn(project.root, VARIABLES)('npx', '--no-install', 'cdk', 'synth', ...options);
  const files = readdirSync(assembly).filter((name) => name.endsWith('.template.json'));
  return new Map(files.map((name) => [name.replace('.template.json', ''), readFileSync(join(assembly, name), 'utf8')]));
}

function stacksNamedIn(review: string): readonly string[] {
  const section = review.split('\n## ').find((text) => text.startsWith('Changed stacks')) ?? '';
  return [...section.matchAll(/`(.+?)`/g)].map(([, name = '']) => name).sort();
}

/** Commits the project as the base, and declares a test for each edit. @returns a function that compares with the base. */
function testEdits(project: Project, edits: readonly Edit[]): () => Promise<readonly string[]> {
  let baseTemplates: ReadonlyMap<string, string>;
  beforeAll(async () => {
    replaceIn(project.root, 'regions/dev.ts', /^ {2}images: '\w+',\n|(?=^ {2}shape:)/m, "  images: 'recorded',\n");
    await outputOf(project, project.cli, 'snapshots');
    commitAll(project.root);
    baseTemplates = await cdkTemplates(project);
  });
  afterEach(() => void git(project.root, 'checkout', '.'));

  async function stacksThatCdkChanges(): Promise<readonly string[]> {
    const templates = await cdkTemplates(project);
    expect([...templates.keys()].sort()).toEqual([BOX, RELEASE]);
    return [BOX, RELEASE].filter((name) => templates.get(name) !== baseTemplates.get(name));
  }

  test('without an edit, the snapshot test passes and the review names no stack', async () => {
    await outputOf(project, ...project.snapshotTest);
    expect(await outputOf(project, project.cli, 'review', 'HEAD')).toContain('No template changes.');
  });

  test('an environment selected in cdk.json affects only the CDK CLI', async () => {
    replaceIn(project.root, 'cdk.json', '"context": {', '$& "picl-idp:environment": "dev",');
    expect([...(await cdkTemplates(project))]).toEqual([[BOX, baseTemplates.get(BOX)]]);
    await outputOf(project, ...project.snapshotTest);
    expect(await outputOf(project, project.cli, 'review', 'HEAD')).toContain('No template changes.');
    expect(await outputOf(project, project.cli, 'guard', '--base', 'HEAD')).toContain('Guard passed');
  });

  test.each(edits)('the review, the snapshot test and the guard see $kind', async ({ apply, stacks, finding }) => {
    apply(project);
    expect(await stacksThatCdkChanges()).toEqual(stacks);
    expect(stacksNamedIn(await outputOf(project, project.cli, 'review', 'HEAD'))).toEqual(stacks);

    const snapshots = await runIn(project, ...project.snapshotTest);
    const failed = [BOX, RELEASE].filter((name) =>
      snapshots.output.includes(project.failureOf(name.replace('-', '/'))),
    );
    expect({ code: snapshots.code, failed }).toEqual({ code: 1, failed: stacks });

    expect(await runIn(project, project.cli, 'guard', '--base', 'HEAD')).toEqual({
      code: finding === undefined ? 0 : 1,
      output: expect.stringMatching(finding ?? 'Guard passed'),
    });
  });
  return stacksThatCdkChanges;
}

describe('in a clone', () => {
  const root = join(folder.path, 'clone');
  const clone: Project = {
    root,
    cli: 'bin/picl-idp.cjs',
    snapshotTest: ['tools/test.ts', 'plain', 'test/stacks/snapshots', '-t', 'matches its template'],
    failureOf: (file) => `› ${file}.json matches its template`,
    addToApp(statements) {
      replaceIn(root, 'bin/idp.ts', /createTopology\(app[^()]*\)/, `{ $&; ${statements} }`);
      replaceIn(root, 'bin/idp.ts', /^/, IMPORT_CDK);
    },
  };
  beforeAll(() => {
    cloneWorkingTree(root);
    copyFixtureRegions(root, ['dev']);
    edit(join(root, 'regions/recorded-images.json'), () => '{ "service": [], "ring": [] }');
    replaceIn(root, 'regions/dev.ts', 'keepsData: false', 'keepsData: true');
    // The pattern `node_modules/` does not match a link.
    replaceIn(root, '.gitignore', /^/, 'node_modules\n');
  });
  const stacksThatCdkChanges = testEdits(clone, [...EDITS, LIBRARY_EDIT]);

  test('the snapshot test shows the new value with +, and cost prices it', async () => {
    replaceIn(root, 'regions/dev.ts', 'volumeGiB: 10', 'volumeGiB: 123');
    const { output } = await runIn(clone, ...clone.snapshotTest);
    expect(output).toMatch(/^ +- +"Size": 10,\n +\+ +"Size": 123,$/m);
    expect(await outputOf(clone, clone.cli, 'cost', 'dev')).toContain('123');
  });

  test('for service code alone, the first line of the review agrees with the CDK CLI', async () => {
    edit(join(root, 'app/services/webhead/main.ts'), (source) => `${source}process.title = 'newer';\n`);
    const review = await outputOf(clone, clone.cli, 'review', 'HEAD');
    expect(await stacksThatCdkChanges()).toEqual([RELEASE]);
    expect(review.split('\n')[2]).toContain('The application code changes, which changes only hashes in 1 template.');
    expect(stacksNamedIn(review)).toEqual([RELEASE]);
    await outputOf(clone, ...clone.snapshotTest);
  });

  test('images that the deploy builds need a patch after an Aspect, but not after a changed build step', async () => {
    replaceIn(root, 'regions/dev.ts', "images: 'recorded'", "images: 'built'");
    await outputOf(clone, clone.cli, 'snapshots');
    commitAll(root);
    EDITS[0]?.apply(clone);
    expect(await outputOf(clone, clone.cli, 'review', 'HEAD')).toContain('Run `npx picl-idp release patch`');
    edit(join(root, 'lib/image/steps/base.sh'), (script) => `${script}echo done\n`);
    expect(await outputOf(clone, clone.cli, 'review', 'HEAD')).toContain('dev: the deploy bakes new images');
  });
});

describe('in a project from init', () => {
  const root = join(folder.path, 'project');
  const project: Project = {
    root,
    cli: 'node_modules/picl-idp/bin/picl-idp.cjs',
    snapshotTest: ['--test'],
    failureOf: (file) => `changed ${file}.json`,
    addToApp: (statements) =>
      edit(join(root, 'bin/app.ts'), (source) => `${IMPORT_CDK}${source.replace(IMPORT_CDK, '')}${statements}\n`),
  };
  beforeAll(async () => {
    const upstream = cloneWorkingTree(join(folder.path, 'upstream'));
    await outputOf(project, join(upstream, 'bin/picl-idp.cjs'), 'init', '--name', 'dev', '--json', ...INIT_ANSWERS);
  });
  testEdits(project, EDITS);

  describe('beside a failing and a Docker-bundled stack', () => {
    const bundledFunction = (stack: string) => `new cdk.aws_lambda.Function(${stack}, 'Handler', {
      runtime: cdk.aws_lambda.Runtime.PYTHON_3_13, handler: 'index.handler',
      code: cdk.aws_lambda.Code.fromAsset('regions', { bundling: { image: cdk.aws_lambda.Runtime.PYTHON_3_13.bundlingImage } }),
    });`;
    beforeEach(() => {
      // As in a project from `cdk init`. Without this flag, only the CDK CLI judges annotations.
      replaceIn(root, 'cdk.json', '"context": {', '"context": { "@aws-cdk/core:annotationsInValidationReport": true,');
      project.addToApp(`cdk.Annotations.of(new cdk.aws_sqs.Queue(new cdk.Stack(app, 'Failing'), 'Queue')).addError('their error');
        cdk.Annotations.of(${BOX_STACK}).addWarning('our warning');
        ${bundledFunction("new cdk.Stack(app, 'Bundled')")}`);
    });

    test('the review and the guard pass with a stream in our stack', async () => {
      project.addToApp(`new cdk.aws_kinesis.CfnStream(${BOX_STACK}, 'Siem', { shardCount: 1 });`);
      expect(await outputOf(project, project.cli, 'review', 'HEAD')).toContain(
        'The deploy policy does not cover 1 Kinesis Stream',
      );
      expect(await outputOf(project, project.cli, 'guard', '--base', 'HEAD')).toContain('Guard passed');
    });

    test('the CDK CLI accepts our stack from the assembly of synth, but not the failing one', async () => {
      await outputOf(project, project.cli, 'synth');
      const synth = (stack: string) =>
        runIn(
          project,
          'node_modules/aws-cdk/bin/cdk',
          'synth',
          '--app',
          'cdk.out',
          '--quiet',
          '--no-notices',
          '--no-validation',
          '--exclusively',
          stack,
        );
      expect(await synth(BOX)).toMatchObject({ code: 0 });
      expect(await synth('Failing')).toEqual({ code: 1, output: expect.stringContaining('their error') });
    });

    test.each([
      ['validated', `cdk.Annotations.of(${BOX_STACK}).addError('our error');`, `error: ${BOX}: our error`],
      ['bundled', bundledFunction(BOX_STACK), `Bundling asset ${BOX}/Handler`],
    ])('our stacks are still %s', async (_, statements, message) => {
      project.addToApp(statements);
      const { code, output } = await runIn(project, project.cli, 'synth');
      expect({ code, output }).toEqual({ code: 1, output: expect.stringContaining(message) });
      expect(output).not.toContain('their error');
    });
  });
});
