/** Finds the Firefox executable on the PATH or in the default install locations. */

import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Environment } from '../../platform/settings/config.ts';

const EXECUTABLE_NAMES = ['firefox', 'firefox-esr'];

interface Host {
  readonly platform: NodeJS.Platform;
  readonly environment: Environment;
  /** Whether a file exists and is executable. */
  readonly isProgram: (path: string) => boolean;
}

const currentHost = (): Host => ({ platform: process.platform, environment: process.env, isProgram });

/** @returns the path of the first Firefox found, or undefined. */
export function findFirefox({ platform, environment, isProgram }: Host = currentHost()): string | undefined {
  const pathFolders = (environment['PATH'] ?? '').split(delimiter).filter(Boolean);
  const suffix = platform === 'win32' ? '.exe' : '';
  const pathCandidates = pathFolders.flatMap((folder) =>
    EXECUTABLE_NAMES.map((name) => join(folder, `${name}${suffix}`)),
  );
  return [...pathCandidates, ...defaultLocations(platform, environment)].find(isProgram);
}

function defaultLocations(platform: NodeJS.Platform, environment: Environment): string[] {
  if (platform === 'darwin') {
    const folders = ['/Applications', join(environment['HOME'] ?? '', 'Applications')];
    return folders.map((folder) => join(folder, 'Firefox.app/Contents/MacOS/firefox'));
  }
  if (platform === 'win32') {
    const folders = ['ProgramFiles', 'ProgramFiles(x86)', 'LOCALAPPDATA'].map((name) => environment[name]);
    return folders.flatMap((folder) => (folder === undefined ? [] : [join(folder, 'Mozilla Firefox', 'firefox.exe')]));
  }
  return [];
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
