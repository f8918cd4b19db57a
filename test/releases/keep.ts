/**
 * Records a release's compatibility fixtures. Run `npx node test/releases/keep.ts COMMIT` in a checkout of that commit.
 */

import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MIGRATIONS, migrationChecksum } from '../../app/storage/cassandra/migrations/list.ts';
import { openSqlite } from '../../app/storage/sql/dialect/sqlite.ts';
import { pendingMigrations } from '../../app/storage/sql/migrate.ts';
import { buildRelease } from '../../cli/release/build.ts';
import { RELEASE_OF_SOURCES } from '../../lib/model/readable-settings.ts';
import { createDataFixture } from './create-data-fixture.ts';
import { createExternalFixture } from './create-external-fixture.ts';
import { type FixtureStore, fileOf } from './released.ts';
import { rolesWithPlaceholders } from './settings.ts';

const SERVICE_PROGRAMS = ['webhead.js', 'stretcher.js', 'keysigner.js', 'dbwriter.js', 'tokenserver.js'];
const BOX_PROGRAMS = ['box.js', 'picl-idp.js', 'syncstorage.js'];
const EXTRA_FILES = ['package.json', 'release.json', 'pages'];

const [commit = ''] = process.argv.slice(2);
if (!/^[0-9a-f]{7}$/.test(commit))
  throw new Error('expected the first seven characters of the commit hash as the argument');
const fixtureFolder = join(process.cwd(), 'test/releases', commit);
mkdirSync(fixtureFolder, { recursive: true });

const { folder } = buildRelease({ root: process.cwd(), releases: join(process.cwd(), 'dist') });
const serviceFiles = programsFrom(SERVICE_PROGRAMS);
const boxFiles = programsFrom(BOX_PROGRAMS).filter((name) => !serviceFiles.includes(name));
writeArchive('services.tar.gz', [...serviceFiles, ...EXTRA_FILES]);
writeArchive('box.tar.gz', boxFiles);
copyFileSync('Caddyfile', fileOf(commit, 'Caddyfile'));

writeJson('settings.json', await rolesWithPlaceholders());
writeJson('reads.json', RELEASE_OF_SOURCES);
const { database, close } = openSqlite({ file: ':memory:', readOnly: false });
writeJson('schema.json', {
  embedded: await pendingMigrations(database),
  ring: MIGRATIONS.map((step) => ({
    number: step.number,
    name: step.name,
    digest: migrationChecksum(step),
    compatibleWith: step.compatibleWith,
  })),
});
await close();
for (const store of ['sqlite', 'mysql', 'cassandra'] as const) {
  const archive = fileOf(commit, 'data.tar.gz', store);
  if (existsSync(archive)) continue;
  mkdirSync(dirname(archive), { recursive: true });
  const { users, security } = await createDataFixture(archive, store);
  writeJson('expected.json', users, store);
  writeJson('expected-security.json', security, store);
}
await createExternalFixture(join(fixtureFolder, 'external'));

/** Returns the given entry points and every bundle file that they import. */
function programsFrom(names: readonly string[]): readonly string[] {
  const found = new Set(names);
  for (const name of found) {
    const text = readFileSync(join(folder, name), 'utf8');
    for (const [, imported = ''] of text.matchAll(/["']\.\/([\w-]+\.js)["']/g))
      if (existsSync(join(folder, imported))) found.add(imported);
  }
  return [...found].sort();
}

function writeArchive(name: string, files: readonly string[]): void {
  const reproducible = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--mtime=@0', '-I', 'gzip -9n'];
  execFileSync('tar', [...reproducible, '-C', folder, '-cf', fileOf(commit, name), ...files]);
}

function writeJson(name: string, content: unknown, store?: FixtureStore): void {
  writeFileSync(fileOf(commit, name, store), `${JSON.stringify(content, null, 2)}\n`);
}
