/**
 * Selects the settings to write into an instance's user data. The instance's AMI may contain an older release than this
 * checkout, with different settings and defaults.
 */

import type { KnownSettings, RecordedRelease } from '../../regions/schema.ts';
import { type MachineRole, unitOf } from './machine-role.ts';
import { RELEASE_OF_SOURCES } from './readable-settings.ts';
import type { Settings, SettingsFile, UserDataOptions } from './user-data.ts';

interface Selection<Value> {
  readonly selected: Value;
  /** Error messages, one for each incompatibility between the requested settings and the release. */
  readonly refusals: readonly string[];
}

/**
 * Roles for which a missing systemd unit is not an error. Early releases had no service for these roles. Their
 * instances serve no client requests, so they may stay idle.
 */
const IDLE_IN_OLDER_RELEASES: readonly MachineRole[] = ['log-router', 'generator'];

/** Adapts an instance's settings files to a release. Selects nothing if the release has no unit for the role. */
export function selectFiles(
  { role, files }: UserDataOptions,
  release: RecordedRelease,
): Selection<readonly SettingsFile[]> {
  const unit = unitOf(role);
  if (!release.units.includes(unit))
    return { selected: [], refusals: IDLE_IN_OLDER_RELEASES.includes(role) ? [] : [`the release has no ${unit}`] };
  return selectEach(files, release);
}

/** Adapts settings files to a release without checking its units. */
export function selectEach(
  files: readonly SettingsFile[],
  release: RecordedRelease,
): Selection<readonly SettingsFile[]> {
  const each = files.map((file) => ({ name: file.name, ...selectSettings(file, release) }));
  return {
    selected: each.map(({ name, selected: settings }) => ({ name, settings })),
    refusals: each.flatMap(({ refusals }) => refusals),
  };
}

/**
 * Selects the values that differ from the release's defaults, in the order of the current schema. A setting that was
 * added after the release is omitted if it has its default value.
 */
function selectSettings(
  { name, settings, forOlderReleases = {}, onlyWhereKnown = [] }: SettingsFile,
  release: RecordedRelease,
): Selection<Settings> {
  const current = RELEASE_OF_SOURCES.settings[name];
  // The file is for a third-party program, whose settings are not recorded.
  if (current === undefined) return { selected: settings, refusals: [] };
  const known = release.settings[name];
  if (known === undefined) return { selected: {}, refusals: [`no program in the release reads ${name}.env`] };
  const [defaults, knownDefaults] = [defaultsOf(current), defaultsOf(known)];
  const isRequired = (setting: string) => known[setting] === 'required';
  // Add the obsolete settings that the release requires, and drop the `onlyWhereKnown` settings that it lacks.
  const desired = new Map([
    ...Object.entries(forOlderReleases).filter(([setting]) => isRequired(setting)),
    ...Object.entries({ ...defaults, ...settings }).filter(
      ([setting]) => setting in known || !onlyWhereKnown.includes(setting),
    ),
  ]);
  const inOrder = [...new Set([current, known, settings].flatMap(Object.keys))];
  const selected = inOrder.flatMap((setting) => {
    const value = desired.get(setting);
    return value === undefined || !(setting in known) || knownDefaults[setting] === value ? [] : [[setting, value]];
  });
  const unknown = inOrder.filter(
    (setting) => !(setting in known) && desired.has(setting) && desired.get(setting) !== defaults[setting],
  );
  const missing = inOrder.filter((setting) => isRequired(setting) && !desired.has(setting));
  return {
    selected: Object.fromEntries(selected),
    refusals: [
      ...unknown.map((setting) => `${setting} is not supported by the release`),
      ...missing.map((setting) => `${setting} is required by the release, but this checkout does not set it`),
    ],
  };
}

/** Returns the default value of each setting that has one. */
export function defaultsOf(known: KnownSettings): Settings {
  return Object.fromEntries(
    Object.entries(known).flatMap(([setting, unset]) => (typeof unset === 'object' ? [[setting, unset.default]] : [])),
  );
}
