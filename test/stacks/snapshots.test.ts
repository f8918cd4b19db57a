/** Tests that the committed snapshots match the templates and do not depend on the release hash. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { OPERATOR_SETTINGS_FILE, operatorSettingsText } from '../../cli/guard/operator-settings.ts';
import { createSnapshots, filesBelow, maskHashes, SNAPSHOTS } from '../../cli/guard/snapshot.ts';
import { releaseText, SETTINGS_SNAPSHOT } from '../../cli/project/recorded-images.ts';
import { RELEASE_OF_SOURCES } from '../../lib/machine/readable-settings.ts';
import { loadEnvironments } from '../../regions/environments.ts';
import { OTHER_RELEASE, projectAssembly, sharedStacks } from '../support/topology/assembly.ts';

const HASH = 'c0ffee'.repeat(11).slice(0, 64);

describe('test/stacks/snapshots', () => {
  const { stacks, addedStacks } = projectAssembly();
  // The app's output is the received value, so that a diff shows what is new with +.
  const synthesized = createSnapshots([...stacks, ...addedStacks]);

  test('has exactly one file per stack: npm run snapshots updates them', () => {
    expect([...synthesized.keys(), OPERATOR_SETTINGS_FILE].sort()).toEqual(filesBelow(SNAPSHOTS));
  });

  test.each([...synthesized.keys()])('%s matches its template: npm run snapshots updates it', (path) => {
    const snapshot = readFileSync(join(SNAPSHOTS, path), 'utf8');
    expect(JSON.parse(synthesized.get(path) ?? '')).toEqual(JSON.parse(snapshot));
    // Key order and formatting must match too, so that diffs show only real changes.
    expect(synthesized.get(path) === snapshot).toBe(true);
  });

  test('every file is small enough to review', () => {
    const long = [...createSnapshots(sharedStacks())].filter(
      ([, text]) => text.split('\n').length > 5000 || text.length > 150_000,
    );
    expect(long.map(([path]) => path)).toEqual([]);
  });

  test('a new release with the same settings changes no snapshot', () => {
    const released = sharedStacks(OTHER_RELEASE);
    expect(JSON.stringify(released.map(({ template }) => template))).not.toBe(
      JSON.stringify(sharedStacks().map(({ template }) => template)),
    );
    expect(createSnapshots(released)).toEqual(createSnapshots(sharedStacks()));
  });
});

test('test/stacks/settings.json lists every setting and default: npm run snapshots updates it', () => {
  const snapshot = readFileSync(SETTINGS_SNAPSHOT, 'utf8');
  expect(RELEASE_OF_SOURCES).toEqual(JSON.parse(snapshot));
  expect(snapshot === releaseText(RELEASE_OF_SOURCES)).toBe(true);
  expect(snapshot).toContain('\n      "WEBHEAD_LOG_LEVEL": { "default": "info" },\n');
});

test('the snapshot of settings that operator commands apply is current: npm run snapshots updates it', () => {
  const snapshot = readFileSync(join(SNAPSHOTS, OPERATOR_SETTINGS_FILE), 'utf8');
  expect(operatorSettingsText(loadEnvironments().environments)).toBe(snapshot);
});

describe('maskHashes', () => {
  test.each([
    ['a hash of 64 digits', `/image/service/${HASH}`, '/image/service/<hash>'],
    ['an asset', `s3://bucket-111111111111-us-east-1/${HASH}.zip`, 's3://bucket-111111111111-us-east-1/<hash>.zip'],
    ['the name of a recipe', `picl-idp-loadtest-ring-${HASH.slice(0, 16)}`, 'picl-idp-loadtest-ring-<hash>'],
    ['a name with a digit', `picl-idp-dev2-service-${HASH.slice(0, 16)}`, 'picl-idp-dev2-service-<hash>'],
    [
      'the name of a component',
      `picl-idp-dev-service-clean-up-${HASH.slice(0, 16)}`,
      'picl-idp-dev-service-clean-up-<hash>',
    ],
    [
      'the name of an image',
      `picl-idp-release-ring-${HASH.slice(0, 12)}-{{ imagebuilder:buildDate }}`,
      'picl-idp-release-ring-<hash>-{{ imagebuilder:buildDate }}',
    ],
  ])('hides %s', (_, text, masked) => expect(maskHashes(text)).toBe(masked));

  test.each([
    ['an account', 'arn:aws:iam::333333333333:role/picl-idp-prod-service-333333333333'],
    ['a bucket named by an account', 'picl-idp-prod-logs-333333333333-us-east-1'],
    ["a nested stack's template", `/cdk-piclidp-assets-111111111111-us-east-1/${HASH}.json`],
    ['an AMI', 'ami-00000000000000e02'],
    ['a logical id', 'NetworkringSlot0Subnet64B1E98E'],
    ['a hash of another length', `picl-idp-prod-service-${HASH.slice(0, 40)}`],
    ['sixteen hex digits in an unrelated name', `subnet-${HASH.slice(0, 16)}`],
    ['an image name without a build date', `picl-idp-release-ring-${HASH.slice(0, 12)}`],
    ['uppercase hex digits', HASH.toUpperCase()],
  ])('leaves %s', (_, text) => expect(maskHashes(text)).toBe(text));
});
