/** Selects the settings that a machine's user data must set for the release in its image. */

import type { KnownSettings, RecordedRelease } from '../../regions/schema.ts';
import { type MachineRole, unitOf } from './machine-role.ts';
import { RELEASE_OF_SOURCES } from './readable-settings.ts';
import type { Settings, SettingsFile, UserDataOptions } from './user-data.ts';

interface Selection<Value> {
  readonly selected: Value;
  /** Why the image is too old, one sentence for each setting. */
  readonly refusals: readonly string[];
}

/** Roles that had machines before any release had a program for them. No request needs them, so such a release may go on. */
const IDLE_IN_OLDER_RELEASES: readonly MachineRole[] = ['log-router', 'generator'];

/** The settings files of a machine, for the release in its image: none when that release has no program for the role. */
export function selectFiles(
  { role, files }: UserDataOptions,
  release: RecordedRelease,
): Selection<readonly SettingsFile[]> {
  const unit = unitOf(role);
  if (!release.units.includes(unit))
    return { selected: [], refusals: IDLE_IN_OLDER_RELEASES.includes(role) ? [] : [`it has no ${unit}`] };
  return selectEach(files, release);
}

/** Settings files of programs that the release is known to have. */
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
 * Chooses what a settings file must hold for a release: whatever differs from the release's own defaults, in the order of today's
 * settings. A default that is new since the release is left out, so that its program goes on as it did.
 */
function selectSettings(
  { name, settings, forOlderReleases = {}, onlyWhereKnown = [] }: SettingsFile,
  release: RecordedRelease,
): Selection<Settings> {
  const today = RELEASE_OF_SOURCES.settings[name];
  // Of a program that is not ours, and that no release can be asked about.
  if (today === undefined) return { selected: settings, refusals: [] };
  const known = release.settings[name];
  if (known === undefined) return { selected: {}, refusals: [`no program of it reads ${name}.env`] };
  const [defaults, knownDefaults] = [defaultsOf(today), defaultsOf(known)];
  const isRequired = (setting: string) => known[setting] === 'required';
  const meant = new Map([
    ...Object.entries(forOlderReleases).filter(([setting]) => isRequired(setting)),
    ...Object.entries({ ...defaults, ...settings }).filter(
      ([setting]) => setting in known || !onlyWhereKnown.includes(setting),
    ),
  ]);
  const inOrder = [...new Set([today, known, settings].flatMap(Object.keys))];
  const selected = inOrder.flatMap((setting) => {
    const value = meant.get(setting);
    return value === undefined || !(setting in known) || knownDefaults[setting] === value ? [] : [[setting, value]];
  });
  const unknown = inOrder.filter(
    (setting) => !(setting in known) && meant.has(setting) && meant.get(setting) !== defaults[setting],
  );
  const missing = inOrder.filter((setting) => isRequired(setting) && !meant.has(setting));
  return {
    selected: Object.fromEntries(selected),
    refusals: [
      ...unknown.map((setting) => `${setting} is no setting of it`),
      ...missing.map((setting) => `${setting} is required by it, and these sources have none`),
    ],
  };
}

/** The settings that have a default, with it. */
export function defaultsOf(known: KnownSettings): Settings {
  return Object.fromEntries(
    Object.entries(known).flatMap(([setting, unset]) => (typeof unset === 'object' ? [[setting, unset.default]] : [])),
  );
}
