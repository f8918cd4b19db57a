/** `picl-idp migrate`: migrates a database to this release's schema. */

import { existsSync } from 'node:fs';
import { Command, Option } from 'commander';
import { jsonOption } from './options.ts';

const EMPTY_DATABASE = { file: ':memory:', readOnly: false };

interface MigrateOptions {
  readonly file: string;
  readonly dryRun: boolean;
  readonly json: boolean;
}

export function migrateCommand(): Command {
  return new Command('migrate')
    .description(
      "Runs a store's pending schema migrations, without making a backup. With SQLite, stop its dbwriter first.",
    )
    .addOption(new Option('--store <kind>', 'database type').choices(['sqlite', 'mysql']).makeOptionMandatory())
    .option('--file <path>', 'SQLite database file')
    .addOption(new Option('--mysql <file>', 'JSON file with the MySQL URL and login').conflicts('file'))
    .option('--dry-run', 'only print what would run', false)
    .addOption(jsonOption())
    .action((options, command: Command) => {
      const isMysql = options.store === 'mysql';
      const file: string | undefined = isMysql ? options.mysql : options.file;
      if (file === undefined)
        command.error(`error: required option '${isMysql ? '--mysql <file>' : '--file <path>'}' not specified`);
      return (isMysql ? runOnMysql : runOnSqlite)({ ...options, file });
    });
}

async function runOnMysql(options: MigrateOptions): Promise<void> {
  const { logInToMysql, readMysqlFile } = await import('../storage/mysql/connection-file.ts');
  const { migrateMysql } = await import('../storage/mysql/migrate.ts');
  const { database, close } = await logInToMysql(await readMysqlFile(options.file));
  printMigrations(await migrateMysql(database, options).finally(close), options);
}

async function runOnSqlite(options: MigrateOptions): Promise<void> {
  // Imported lazily to keep `--help` fast.
  const [{ lockForWriting, openSqlite }, { migrateToLatest, pendingMigrations }] = await Promise.all([
    import('../storage/sql/dialect/sqlite.ts'),
    import('../storage/sql/migrate.ts'),
  ]);
  const { accountsGaps, assertNoGaps } = await import('../storage/sqlite/completeness.ts');
  const { file, dryRun } = options;
  if (existsSync(file)) assertNoGaps(file, await accountsGaps(file));
  if (dryRun) {
    // A dry run must not create a missing file, so use an empty in-memory database instead.
    const { database, close } = openSqlite(existsSync(file) ? { file, readOnly: true } : EMPTY_DATABASE);
    await pendingMigrations(database)
      .then((migrations) => printMigrations(migrations, options))
      .finally(close);
    return;
  }
  // Make a new database private to its owner, as `npm start` does.
  process.umask(0o077);
  const unlock = lockForWriting(file);
  try {
    const { database, close } = openSqlite({ file, readOnly: false });
    await migrateToLatest(database)
      .then((migrations) => printMigrations(migrations, options))
      .finally(close);
  } finally {
    unlock();
  }
}

function printMigrations(migrations: readonly string[], { file, dryRun, json }: MigrateOptions): void {
  if (json) {
    console.log(JSON.stringify({ file, dryRun, steps: migrations }));
  } else if (migrations.length === 0) {
    console.log(`${file}: the schema is current`);
  } else {
    console.log(`${file}: ${dryRun ? 'would run' : 'ran'} ${migrations.join(', ')}`);
  }
}
