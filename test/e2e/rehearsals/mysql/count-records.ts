/** Prints how many rows of the Sync database have a payload. An operator runs it: `count-records.ts ENVIRONMENT PAYLOAD`. */

import { sql } from 'kysely';
import { connectToSyncDatabase } from '../../../../cli/mysql/sync/connect.ts';
import { loadEnvironment } from '../../../../regions/environments.ts';

const [environment = '', payload] = process.argv.slice(2);
await using cleanup = new AsyncDisposableStack();
const { database } = await connectToSyncDatabase(loadEnvironment(environment), cleanup);
const { rows } = await sql`select id from records where payload = ${payload}`.execute(database);
process.stdout.write(String(rows.length));
