/** Tests that the committed snapshots match the templates. Users run it after each edit, so it synthesizes no fixture. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { OPERATOR_SETTINGS_FILE, operatorSettingsText } from '../../cli/guard/operator-settings.ts';
import { createSnapshots, filesBelow } from '../../cli/guard/snapshot.ts';
import { SETTINGS_SNAPSHOT, SNAPSHOTS } from '../../cli/project/paths.ts';
import { releaseText } from '../../cli/project/recorded-images.ts';
import { RELEASE_OF_SOURCES } from '../../lib/model/readable-settings.ts';
import { loadEnvironments } from '../../regions/environments.ts';
import { projectAssembly } from '../support/topology/assembly.ts';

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
