/**
 * Selects the settings (environment variables) to write into an instance's user data.
 * The templates are synthesized from this checkout ("current"), but the instance runs the code in its AMI ("the
 * release"), which may be older and have different settings and defaults. A setting is written only if the release
 * supports it and would otherwise use a different value.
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
  const selections = files.map((file) => ({ name: file.name, ...selectSettings(file, release) }));
  return {
    selected: selections.map(({ name, selected: settings }) => ({ name, settings })),
    refusals: selections.flatMap(({ refusals }) => refusals),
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
  const currentSchema = RELEASE_OF_SOURCES.settings[name];
  // The file is for a third-party program, whose settings are not recorded.
  if (currentSchema === undefined) return { selected: settings, refusals: [] };
  const releaseSchema = release.settings[name];
  if (releaseSchema === undefined) return { selected: {}, refusals: [`no program in the release reads ${name}.env`] };
  const currentDefaults = defaultsOf(currentSchema);
  const releaseDefaults = defaultsOf(releaseSchema);
  const isRequired = (setting: string) => releaseSchema[setting] === 'required';
  // The desired values are this checkout's defaults and settings, with two adjustments. An obsolete setting in
  // `forOlderReleases` is added if the release requires it. A setting in `onlyWhereKnown` is dropped if the release
  // does not support it.
  const desired = new Map([
    ...Object.entries(forOlderReleases).filter(([setting]) => isRequired(setting)),
    ...Object.entries({ ...currentDefaults, ...settings }).filter(
      ([setting]) => setting in releaseSchema || !onlyWhereKnown.includes(setting),
    ),
  ]);
  const settingNames = [...new Set([currentSchema, releaseSchema, settings].flatMap(Object.keys))];
  const selected = settingNames.flatMap((setting) => {
    const value = desired.get(setting);
    return value === undefined || !(setting in releaseSchema) || releaseDefaults[setting] === value
      ? []
      : [[setting, value]];
  });
  const unsupported = settingNames.filter(
    (setting) =>
      !(setting in releaseSchema) && desired.has(setting) && desired.get(setting) !== currentDefaults[setting],
  );
  const missing = settingNames.filter((setting) => isRequired(setting) && !desired.has(setting));
  return {
    selected: Object.fromEntries(selected),
    refusals: [
      ...unsupported.map((setting) => `${setting} is not supported by the release`),
      ...missing.map((setting) => `${setting} is required by the release, but this checkout does not set it`),
    ],
  };
}

/** Returns the default value of each setting that has one. */
export function defaultsOf(releaseSchema: KnownSettings): Settings {
  return Object.fromEntries(
    Object.entries(releaseSchema).flatMap(([setting, requirement]) =>
      typeof requirement === 'object' ? [[setting, requirement.default]] : [],
    ),
  );
}
