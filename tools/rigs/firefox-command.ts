/**
 * Launches a headless, remote-controlled Firefox through `npx picl-idp firefox`, which locates the box by its data
 * directory.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { findFirefox } from '../../app/cli/firefox/installed.ts';
import { writePreferences } from '../../app/cli/firefox/profile.ts';
import type { Preferences } from '../../app/platform/firefox/firefox-preferences.ts';

interface CommandOptions {
  /** The directory for the profile and other temporary files. */
  readonly folder: string;
  /** The box's data directory. */
  readonly dataFolder: string;
  /** Added to the preferences that the command sets. */
  readonly preferences: Preferences;
  /** Added to the arguments that the command passes. */
  readonly parameters: readonly string[];
  readonly variables: NodeJS.ProcessEnv;
}

/** A `firefox` wrapper on PATH. It adds the test's preferences and arguments, then runs the real browser. */
const WRAPPER_SCRIPT = `#!/bin/sh
cat "$TEST_FOLDER/user.js" >>"$3/user.js"
exec "$TEST_FIREFOX" $TEST_PARAMETERS "$@" 2>"$TEST_FOLDER/said"
`;

export interface OpenedFirefox {
  /** Exits when the browser exits. */
  readonly child: ChildProcess;
  /** Returns the browser's stderr so far. */
  readonly said: () => Promise<string>;
}

export async function openByCommand(options: CommandOptions): Promise<OpenedFirefox> {
  const { folder, dataFolder, preferences, parameters, variables } = options;
  const programs = join(folder, 'bin');
  await mkdir(programs);
  await writeFile(join(programs, 'firefox'), WRAPPER_SCRIPT);
  await chmod(join(programs, 'firefox'), 0o755);
  await writePreferences(folder, preferences);
  // The script that `npx picl-idp` runs.
  const command = ['bin/picl-idp.cjs', 'firefox', '--data', dataFolder, '--profile', join(folder, 'profile')];
  const child = spawn(process.execPath, command, {
    stdio: ['ignore', 'ignore', 'inherit'],
    env: {
      ...process.env,
      ...variables,
      PATH: [programs, process.env['PATH']].join(delimiter),
      TEST_FOLDER: folder,
      TEST_FIREFOX: findFirefox(),
      TEST_PARAMETERS: parameters.join(' '),
    },
  });
  return { child, said: () => readFile(join(folder, 'said'), 'utf8').catch(() => '') };
}
