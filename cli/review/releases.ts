/**
 * Looks up the default settings and Cassandra migrations of the application release in each AMI. `npm run review` needs
 * them, and templates do not show them.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CASSANDRA } from '../../lib/image/pins.ts';
import { RELEASE_OF_SOURCES } from '../../lib/machine/readable-settings.ts';
import { defaultsOf } from '../../lib/machine/select-settings.ts';
import { isPlaceholderImage } from '../../regions/baked-images.ts';
import { RELEASES_FOLDER, releaseIn } from '../../regions/releases.ts';
import type { RecordedImages, RecordedRelease } from '../../regions/schema.ts';
import type { AssembledStack } from '../assembly.ts';
import { tryGit } from '../git.ts';
import type { BeforeAfter } from '../guard/before-after.ts';
import { SETTINGS_SNAPSHOT } from '../images/recorded-file.ts';
import type { Topology } from '../topology/model.ts';
import { imagesIn } from './images.ts';

/** The known facts about a release. A field is missing if the commit did not record it. */
export interface KnownRelease {
  readonly settings?: RecordedRelease['settings'];
  readonly migrations?: readonly string[];
  readonly cassandraVersion?: string | undefined;
}
/** Looks up the release in an AMI. */
export type Releases = (imageId: string) => KnownRelease;

export interface ReleasesBeforeAfter {
  readonly before: Releases;
  readonly after: Releases;
}

const RECORD = 'regions/recorded-images.json';
const MIGRATIONS = 'app/storage/cassandra/migrations';
const PINS = 'lib/image/pins.ts';
const SERVICES = 'services';
/** Placeholder for when the previous release's migrations are unknown. */
const UNKNOWN_MIGRATIONS = 'any pending migrations';

/** Returns the lookup for the working tree. Does not depend on an up-to-date settings snapshot. */
export function releasesNow(folder: string): Releases {
  return releasesByImage(
    { ...RELEASE_OF_SOURCES, cassandraVersion: CASSANDRA.version },
    (path) => readNow(folder, path),
    folder,
  );
}

/** Returns the lookup for a commit. */
export function releasesAt(commit: string, folder: string): Releases {
  const read = (path: string) => {
    const text = tryGit(folder, 'show', `${commit}:./${path}`);
    // Older commits do not have these files.
    return text === undefined ? undefined : JSON.parse(text);
  };
  const sources = withMigrations(read(SETTINGS_SNAPSHOT), commit, folder);
  return releasesByImage({ ...sources, cassandraVersion: cassandraVersionAt(commit, folder) }, read, folder);
}

function cassandraVersionAt(commit: string | undefined, folder: string): string | undefined {
  const pins = commit === undefined ? undefined : tryGit(folder, 'show', `${commit}:./${PINS}`);
  return /CASSANDRA = \{\s*version: '([^']+)'/.exec(pins ?? '')?.[1];
}

function readNow(folder: string, path: string): unknown {
  const file = join(folder, path);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}

function releasesByImage(sources: KnownRelease, read: (path: string) => unknown, folder: string): Releases {
  const { service = [], ring = [] } = (read(RECORD) ?? {}) as Partial<RecordedImages>;
  const ids = new Map(
    [...service, ...ring].flatMap((image) => Object.values(image.amis).map((ami) => [ami, releaseIn(image)] as const)),
  );
  const found = new Map<string, KnownRelease>();
  return (imageId) => {
    const id = ids.get(imageId);
    // An image that is not recorded will be built from the commit's own sources.
    if (id === undefined) return sources;
    const path = `${RELEASES_FOLDER}/${id}.json`;
    const known = found.get(id) ?? recordedRelease(read(path), readNow(folder, path), folder);
    found.set(id, known);
    return known;
  };
}

/**
 * Builds the facts about a release from its record file.
 * @param today the working tree's record of the same release. It is needed because an older commit's record may be
 * missing or incomplete.
 */
function recordedRelease(record: unknown, today: unknown, folder: string): KnownRelease {
  const [own, { commit, migrations }] = [record, today ?? record ?? {}] as [RecordedRelease, Partial<RecordedRelease>];
  const release = withMigrations({ ...own, ...(migrations === undefined ? {} : { migrations }) }, commit, folder);
  return { ...release, cassandraVersion: cassandraVersionAt(commit, folder) };
}

/** Older records do not list migrations, so this reads them from the release's commit. */
function withMigrations(release: KnownRelease | undefined, commit: string | undefined, folder: string): KnownRelease {
  if (release?.migrations !== undefined || commit === undefined) return release ?? {};
  const files = tryGit(folder, 'ls-tree', '--name-only', `${commit}:${MIGRATIONS}`);
  const migrations = files?.split('\n').flatMap((file) => /^(\d{4}-.+)\.ts$/.exec(file)?.[1] ?? []);
  return { ...release, ...(migrations === undefined ? {} : { migrations }) };
}

/** Lists the migrations that an environment's services newly require. Returns none for a first deploy. */
export function newMigrations({ before, after }: BeforeAfter, releases: ReleasesBeforeAfter): readonly string[] {
  const running = serviceImages(before).filter((image) => !isPlaceholderImage(image));
  const [old, now] = [running.map(releases.before), serviceImages(after).map(releases.after)];
  if (old.length === 0) return [];
  const known = new Set(old.flatMap(({ migrations }) => migrations ?? []));
  if (known.size === 0 && now.some(({ migrations = [] }) => migrations.length > 0)) return [UNKNOWN_MIGRATIONS];
  return [...new Set(now.flatMap(({ migrations }) => migrations ?? []))].filter((migration) => !known.has(migration));
}

/** Returns the image references as written in the templates. Images baked during the deploy have no id yet. */
function serviceImages(stacks: readonly AssembledStack[]): readonly string[] {
  return imagesIn(stacks.filter(({ layer }) => layer === SERVICES));
}

/** A topology with the releases in its images. */
interface Released {
  readonly topology: Topology;
  readonly releases: Releases;
}

/**
 * Adds the release's default values to each instance group's settings.
 * @param other the opposite side of the comparison. To avoid false differences, a default is added only if the defaults
 * of that side are known too, or if that side sets the value explicitly.
 */
export function withDefaults({ topology, releases }: Released, other: Released): Topology {
  const others = new Map(other.topology.machines.map((group) => [group.key, group]));
  const machines = topology.machines.map((group) => {
    const counterpart = others.get(group.key);
    if (counterpart === undefined) return group;
    const [own, known] = [releases(group.imageId).settings, other.releases(counterpart.imageId).settings];
    const files = Object.entries(group.userData.files).map(([file, set]) => {
      const isCompared = (name: string) => known !== undefined || name in (counterpart.userData.files[file] ?? {});
      const defaults = Object.entries(defaultsOf(own?.[file] ?? {}));
      const unset = defaults.filter(([name]) => !(name in set) && isCompared(name));
      return [file, { ...set, ...Object.fromEntries(unset) }];
    });
    return { ...group, userData: { ...group.userData, files: Object.fromEntries(files) } };
  });
  return { ...topology, machines };
}
