/** `npm run snapshots`: updates the template and settings snapshots after an intended change. */

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command } from 'commander';
import { RELEASE_OF_SOURCES } from '../lib/machine/readable-settings.ts';
import { loadEnvironments } from '../regions/environments.ts';
import { OPERATOR_SETTINGS_FILE, operatorSettingsText } from './guard/operator-settings.ts';
import { createSnapshots, filesBelow, SNAPSHOTS } from './guard/snapshot.ts';
import { releaseText, SETTINGS_SNAPSHOT } from './images/recorded-file.ts';
import { reportConfigErrors } from './report-errors.ts';
import { synthesizeWorkingTree } from './topology/synthesize-now.ts';

new Command('npm run snapshots --')
  .description(
    `Writes the templates and stack settings of all environments to ${SNAPSHOTS}, and all settings with their defaults to ${SETTINGS_SNAPSHOT}.`,
  )
  .action(() => reportConfigErrors(writeSnapshots))
  .parse();

function writeSnapshots(): void {
  const newSnapshots = new Map(createSnapshots(synthesizeWorkingTree()));
  newSnapshots.set(OPERATOR_SETTINGS_FILE, operatorSettingsText(loadEnvironments().environments));
  const existingPaths = new Set(filesBelow(SNAPSHOTS));
  for (const [path, text] of newSnapshots) {
    if (existingPaths.has(path) && readFileSync(join(SNAPSHOTS, path), 'utf8') === text) continue;
    mkdirSync(dirname(join(SNAPSHOTS, path)), { recursive: true });
    writeFileSync(join(SNAPSHOTS, path), text);
    console.log(`${existingPaths.has(path) ? 'changed' : 'new    '} ${path}`);
  }
  const settings = releaseText(RELEASE_OF_SOURCES);
  if (!existsSync(SETTINGS_SNAPSHOT) || readFileSync(SETTINGS_SNAPSHOT, 'utf8') !== settings) {
    writeFileSync(SETTINGS_SNAPSHOT, settings);
    console.log(`changed ${SETTINGS_SNAPSHOT}`);
  }
  for (const path of existingPaths) {
    if (newSnapshots.has(path)) continue;
    rmSync(join(SNAPSHOTS, path));
    console.log(`removed ${path}`);
  }
}
