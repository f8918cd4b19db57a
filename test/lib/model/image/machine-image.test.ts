/** Tests the contents of the images, and that their hashes depend only on those contents. */

import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { componentDocument } from '../../../../lib/model/image/component-document.ts';
import { imagesOf } from '../../../../lib/model/image/machine-image.ts';
import { NODE } from '../../../../lib/model/image/pins.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const RELEASE = { folder: '/nowhere', contentHash: 'ab'.repeat(32) };
const STEPS_FOLDER = 'lib/image/steps';
const STEPS = readdirSync(STEPS_FOLDER).sort();
const IMAGES = Object.values(imagesOf(RELEASE));

describe('the steps', () => {
  test('are the expected files', () =>
    expect(STEPS).toEqual([
      'base.sh',
      'cassandra.sh',
      'check.sh',
      'clean-up.sh',
      'node.sh',
      'release.sh',
      'ring.sh',
      'service.sh',
    ]));

  test.each(STEPS)('%s is a POSIX shell script that stops at the first error', (name) => {
    const file = join(STEPS_FOLDER, name);
    expect(readFileSync(file, 'utf8')).toMatch(/^#!\/bin\/sh\n(# .*\n)+set -eu\n/);
    execFileSync('sh', ['-n', file]);
  });

  test.each(STEPS)('%s has no unpinned download and no URL except the POM namespace', (name) => {
    const text = readFileSync(join(STEPS_FOLDER, name), 'utf8').replaceAll('http://maven.apache.org/POM/4.0.0', '');
    expect(text).not.toMatch(/latest|https?:|curl|wget|registry/i);
  });

  test('retry every download by Go, Maven and npm', () => {
    const text = STEPS.map((name) => readFileSync(join(STEPS_FOLDER, name), 'utf8')).join('');
    expect(text.match(/(retry )?(npm (ci|install)|mvn --quiet|\S*\bgo"? (mod download|install))/g)).toEqual([
      'retry mvn --quiet',
      'retry npm ci',
      'retry go mod download',
      'retry "$goroot/bin/go" install',
    ]);
  });

  test('install a cassandra-node wrapper that matches the systemd unit', () => {
    const unit = readFileSync('app/host/units/picl-idp-ring-node.service', 'utf8');
    const [, settings] = /^EnvironmentFile=(.+)$/m.exec(unit) ?? [];
    const [, node, program] = /^ExecStart=(.+) (\S+) health$/m.exec(unit) ?? [];
    expect(readFileSync(join(STEPS_FOLDER, 'ring.sh'), 'utf8')).toContain(
      `\nexec ${node} --env-file=${settings} ${program} "$@"\n`,
    );
  });

  test.each(STEPS)('%s starts no service and enables none except chrony', (name) => {
    const text = readFileSync(join(STEPS_FOLDER, name), 'utf8');
    expect(text).not.toMatch(/systemctl (re)?start|--now/);
    expect([...text.matchAll(/systemctl enable (.*)/g)].map(([, units]) => units)).toEqual(
      name === 'base.sh' ? ['--quiet chrony.service'] : [],
    );
  });
});

describe('a rendered step', () => {
  /** Runs a script without HOME and with a strict umask. `sleep` only prints its argument. */
  function run(script: string) {
    const step = {
      name: 'any',
      script: `set -eu\n${script}`,
      variables: {},
      phase: 'build',
      takesRelease: false,
    } as const;
    const [command] = JSON.parse(componentDocument(step)).phases[0].steps[0].inputs.commands;
    const shell = `umask 077; sleep() { echo "sleep $1"; }\n${command}`;
    const { status, stdout } = spawnSync('/bin/sh', ['-c', shell], { encoding: 'utf8', env: {} });
    return { status, lines: stdout.trimEnd().split('\n') };
  }

  test('creates files that other users can read', () => expect(run('umask').lines).toEqual(['0022']));

  test('repeats a failed download until it succeeds', () =>
    expect(run('n=0; get() { n=$((n + 1)); echo "$1"; [ $n = 3 ]; }; retry get "a b"; echo next')).toEqual({
      status: 0,
      lines: ['a b', 'sleep 5', 'a b', 'sleep 15', 'a b', 'next'],
    }));

  test("stops with the download's exit code after five attempts", () =>
    expect(run('get() { echo get; return 7; }; retry get; echo next')).toEqual({
      status: 7,
      lines: ['get', 'sleep 5', 'get', 'sleep 15', 'get', 'sleep 30', 'get', 'sleep 60', 'get'],
    }));
});

describe.each(IMAGES)('the $kind image', ({ kind, components, baseImage, contentHash }) => {
  test('runs its steps in the expected order', () =>
    expect(components.map(({ name }) => name)).toEqual([
      'base',
      'node',
      ...(kind === 'ring' ? ['cassandra'] : []),
      'release',
      kind,
      'clean-up',
      'check',
    ]));

  test('is based on a dated Ubuntu 24.04 arm64 image from a public SSM parameter', () =>
    expect(baseImage).toMatch(
      /^ssm:\/aws\/service\/canonical\/ubuntu\/server\/24\.04\/stable\/20\d{6}\/arm64\/hvm\/ebs-gp3\/ami-id$/,
    ));

  test.each(components)('renders $name as one component document of at most 16,000 characters', ({ document }) => {
    expect(document.length).toBeLessThanOrEqual(16_000);
    const { schemaVersion, phases } = JSON.parse(document);
    expect(schemaVersion).toBe('1.0');
    expect(phases).toHaveLength(1);
    expect(phases[0].steps.at(-1)).toMatchObject({ action: 'ExecuteBash', onFailure: 'Abort' });
  });

  test('downloads the release in one step and verifies the bucket owner', () => {
    const taking = components.filter(({ document }) => document.includes('S3Download'));
    expect(taking.map(({ name, takesRelease }) => [name, takesRelease])).toEqual([['release', true]]);
    const [download] = JSON.parse(taking[0]?.document ?? '').phases[0].steps;
    expect(download.inputs).toEqual([
      {
        source: '{{ ReleaseUrl }}',
        destination: '/tmp/picl-idp-release.zip',
        expectedBucketOwner: '{{ ReleaseOwner }}',
      },
    ]);
  });

  test('runs the check in the test phase and all other steps in the build phase', () =>
    expect(components.map(({ document }) => JSON.parse(document).phases[0].name)).toEqual([
      ...Array(components.length - 1).fill('build'),
      'test',
    ]));

  test('pins Node to a version and integrity hashes', () => {
    const text = JSON.parse(components[1]?.document ?? '').phases[0].steps[0].inputs.commands[0];
    for (const pin of [NODE.version, ...Object.values(NODE.integrities)]) expect(text).toContain(`='${pin}'`);
  });

  test('has a content hash of 64 hexadecimal digits', () => expect(contentHash).toMatch(/^[0-9a-f]{64}$/));
});

test('the two images have different hashes', () => expect(IMAGES[0]?.contentHash).not.toBe(IMAGES[1]?.contentHash));

test("the hash does not depend on the release's directory", () =>
  expect(imagesOf({ ...RELEASE, folder: '/elsewhere' }).service.contentHash).toBe(IMAGES[0]?.contentHash));

test('a different release hash changes both image hashes', () => {
  const changed = { ...RELEASE, contentHash: `${'ab'.repeat(31)}ac` };
  expect(imagesOf(changed).service.contentHash).not.toBe(IMAGES[0]?.contentHash);
  expect(imagesOf(changed).ring.contentHash).not.toBe(IMAGES[1]?.contentHash);
});

describe('changing one byte', () => {
  /** A copy of the image inputs that tests can modify. */
  let folder: string;
  beforeAll(() => {
    folder = tempDir();
    mkdirSync(join(folder, 'lib/image'), { recursive: true });
    cpSync(STEPS_FOLDER, join(folder, STEPS_FOLDER), { recursive: true });
    cpSync('package-lock.json', join(folder, 'package-lock.json'));
  });

  test.each([
    ['base.sh', [true, true]],
    ['node.sh', [true, true]],
    ['release.sh', [true, true]],
    ['service.sh', [true, false]],
    ['ring.sh', [false, true]],
    ['clean-up.sh', [true, true]],
    ['check.sh', [true, true]],
  ])('of %s changes the hashes of the images that use it', (name, changes) => {
    const file = join(folder, STEPS_FOLDER, name);
    const text = readFileSync(file, 'utf8');
    appendFileSync(file, '\n');
    try {
      const changed = Object.values(imagesOf(RELEASE, [], folder)).map(
        ({ contentHash }, index) => contentHash !== IMAGES[index]?.contentHash,
      );
      expect(changed).toEqual(changes);
    } finally {
      writeFileSync(file, text);
    }
  });
});

describe('refused', () => {
  const step = { name: 'long', script: '', variables: {}, phase: 'build', takesRelease: false } as const;
  test('a step that exceeds the document size limit', () =>
    expect(() => componentDocument({ ...step, script: 'x'.repeat(16_000) })).toThrow(
      /^step long must have at most 16000 characters, got 16\d{3}$/,
    ));
  test('a step that contains an Image Builder expression', () =>
    expect(() => componentDocument({ ...step, script: 'echo {{ name }}' })).toThrow('step long must not contain "{{"'));
  test('a variable with unsafe shell characters', () =>
    expect(() => componentDocument({ ...step, variables: { VERSION: "1'; reboot" } })).toThrow(
      "VERSION must be a plain word, got 1'; reboot",
    ));
});
