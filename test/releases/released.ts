/** Loads the fixtures of each release from the folder that is named after its commit. */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RecordedMigration } from '../../app/storage/cassandra/schema-version.ts';
import type { RecordedRelease } from '../../regions/schema.ts';
import type { FixtureUser } from './users.ts';

const FOLDER = join(process.cwd(), 'test/releases');

export const RELEASES: readonly string[] = readdirSync(FOLDER, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

export const fileOf = (release: string, name: string): string => join(FOLDER, release, name);

const readJson = (release: string, name: string) => JSON.parse(readFileSync(fileOf(release, name), 'utf8'));

/** The release's users and their expected state. */
export const usersOf = (release: string): readonly FixtureUser[] => readJson(release, 'expected.json');

/** The release's SQLite and Cassandra migrations. */
export const schemaOf = (
  release: string,
): { readonly embedded: readonly string[]; readonly ring: readonly Omit<RecordedMigration, 'isRunning'>[] } =>
  readJson(release, 'schema.json');

/** The units and settings that the release supports, as recorded by its bake. */
export const readsOf = (release: string): RecordedRelease => readJson(release, 'reads.json');

/** Unpacks a fixture archive with its file modes, which git would not preserve. */
export function unpack(archive: string, folder: string): void {
  execFileSync('tar', ['-xzpf', archive, '-C', folder]);
}
