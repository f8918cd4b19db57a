/** A minimal parser for the release's systemd unit files. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const UNITS_FOLDER = 'app/host/units';

/** @returns the file names of all service units, for example `picl-idp-webhead.service`. */
export function serviceNames(): readonly string[] {
  return readdirSync(UNITS_FOLDER).filter((name) => name.endsWith('.service'));
}

/** @returns the values of each setting, in file order. */
export function readUnit(name: string): ReadonlyMap<string, readonly string[]> {
  const settings = readFileSync(join(UNITS_FOLDER, name), 'utf8')
    .split('\n')
    .filter((line) => /^\w+=/.test(line))
    .map((line) => ({ setting: line.slice(0, line.indexOf('=')), value: line.slice(line.indexOf('=') + 1) }));
  return new Map(
    [...Map.groupBy(settings, ({ setting }) => setting)].map(([setting, found]) => [
      setting,
      found.map(({ value }) => value),
    ]),
  );
}

/** How a unit starts Node, apart from the settings in its environment file. */
export interface NodeRuntime {
  readonly nodeFlags: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

/** Reads the unit of a service whose `ExecStart` and `Environment` lines have no quotes. */
export function readNodeRuntime(service: string): NodeRuntime {
  const unit = readUnit(`picl-idp-${service}.service`);
  const wordsOf = (setting: string) => (unit.get(setting) ?? []).flatMap((line) => line.split(' '));
  return {
    nodeFlags: wordsOf('ExecStart').filter((word) => word.startsWith('--')),
    environment: Object.fromEntries(wordsOf('Environment').map((assignment) => assignment.split('='))),
  };
}
