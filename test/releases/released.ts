/** Loads the fixtures of each release from the folder that is named after its commit. */

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RecordedMigration } from '../../app/storage/cassandra/schema-version.ts';
import type { RecordedRelease } from '../../regions/schema.ts';
import type { FixtureUser } from './users.ts';

const FOLDER = join(process.cwd(), 'test/releases');

export const RELEASES: readonly string[] = readdirSync(FOLDER, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

export type FixtureStore = 'sqlite' | 'mysql' | 'cassandra';

type Credentials = Pick<FixtureUser, 'email' | 'password'>;

/** The contents of `expected-security.json`. Its two users are not in `expected.json`. */
export interface FixtureSecurity {
  /** Has a second factor and a recovery key. */
  readonly user: Credentials;
  readonly kB: string;
  readonly totpSecret: string;
  readonly usedBackupCode: string;
  readonly backupCodes: readonly string[];
  readonly recoveryKey: string;
  /** Was locked by the operator. */
  readonly locked: Credentials;
}

export const fileOf = (release: string, name: string, store: FixtureStore = 'sqlite'): string =>
  join(FOLDER, release, store === 'sqlite' ? '' : store, name);

/** The releases that have this fixture. */
export const releasesWith = (name: string, store?: FixtureStore): readonly string[] =>
  RELEASES.filter((release) => existsSync(fileOf(release, name, store)));

const readJson = (release: string, name: string, store?: FixtureStore) =>
  JSON.parse(readFileSync(fileOf(release, name, store), 'utf8'));

interface RecordedUser extends FixtureUser {
  /** Since 0.9.0: the user chose "Delete synced data", so their storage must stay empty. */
  readonly deleted_sync_data?: boolean;
}

/** The release's users and their expected state. */
export function usersOf(release: string, store?: FixtureStore): readonly FixtureUser[] {
  const users: readonly RecordedUser[] = readJson(release, 'expected.json', store);
  return users.map(({ deleted_sync_data, ...user }) => (deleted_sync_data ? { ...user, records: {} } : user));
}

/** Whether the release has second factors, recovery keys and locks. */
export const hasSecurity = (release: string): boolean => existsSync(fileOf(release, 'expected-security.json'));

export const securityOf = (release: string, store?: FixtureStore): FixtureSecurity =>
  readJson(release, 'expected-security.json', store);

/** An account whose address was changed. `user` is its state right after the change. */
interface MovedAccount {
  readonly user: FixtureUser;
  readonly formerEmail: string;
  /** Was created before the change. */
  readonly recoveryKey: string;
}

/** The accounts in `addresses/`. The operator then reclaimed the second one for its former address. */
export const movedAccountsOf = (release: string): Readonly<Record<'changed' | 'reclaimed', MovedAccount>> =>
  readJson(release, 'addresses/expected.json');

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
