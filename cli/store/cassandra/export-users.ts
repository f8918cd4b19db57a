/** Joins the rows of Sync users in Cassandra with the node list and the purge queue. */

import { DatabaseSync } from 'node:sqlite';
import { deserialize, serialize } from 'node:v8';
import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { hasAbandonedUid, storedAssignment } from '../../../app/storage/cassandra/assignments/assignment-row.ts';
import { PURGE_ENTRY, purgeEntryRecord } from '../../../app/storage/cassandra/assignments/columns.ts';
import { createNodeList } from '../../../app/storage/cassandra/assignments/node-list.ts';
import { ASSIGNMENT_STATEMENTS } from '../../../app/storage/cassandra/assignments/statements.ts';
import { bucketOf } from '../../../app/storage/cassandra/assignments/user-change.ts';
import type { CassandraClient, NamedValues, Row } from '../../../app/storage/cassandra/client.ts';
import { textOf } from '../../../app/storage/cassandra/columns.ts';
import { selectList } from '../../../app/storage/cassandra/mapping.ts';
import { canonicalUser, type Placement, type Records } from '../../../app/store-move/records.ts';
import type { Scan } from './scan.ts';

/** Reads one row from all replicas. */
export type Lookup = (cql: string, keys: NamedValues) => Promise<Row | undefined>;

const PURGE_QUEUE = {
  table: 'picl.left_data',
  key: 'service, day',
  columns: `service, day, ${selectList(PURGE_ENTRY)}`,
};
const PAGE_ROWS = 100;

/** @returns a function that converts a row of `picl_claims.assignments`. */
export async function openUserExport(client: CassandraClient, scan: Scan, lookUp: Lookup) {
  const { nodesOf } = createNodeList({ client, now: Date.now });
  const unpurgedOf = await indexUnpurged(scan, lookUp);
  return async (row: Row): Promise<Records['users'] | undefined> => {
    const stored = storedAssignment(row);
    if (stored === undefined) return undefined;
    const service = textOf(row, 'service');
    const email = textOf(row, 'email');
    const { nodes } = await nodesOf(service);
    const isListed = (data: { node: string }) => nodes.some(({ node }) => node === data.node);
    // Concurrent or failed changes can queue a uid several times. The last entry counts.
    const queued = unpurgedOf(`${service} ${email}`).sort((one, other) => one.leftAt - other.leftAt);
    const left = new Map(queued.filter(isListed).map((data) => [data.uid, data]));
    const leftAt = hasAbandonedUid(stored, stored.uid) ? left.get(stored.uid)?.leftAt : null;
    const hasData = isListed(stored) && leftAt !== undefined;
    const current = hasData ? { ...stored, leftAt } : { ...stored, node: '', leftAt: 0 };
    return canonicalUser({ ...stored, service, email, current, left: [...left.values()] });
  };
}

/** The queue is keyed by time and may be long, so its unpurged entries are indexed by user on disk. */
async function indexUnpurged(scan: Scan, lookUp: Lookup) {
  // Without a name, SQLite uses an unlinked temporary file. Garbage collection closes it.
  const index = new DatabaseSync('');
  index.exec('create table entries (user text, entry blob); create index byUser on entries (user)');
  const insert = index.prepare('insert into entries values (?, ?)');
  const select = index.prepare('select entry from entries where user = ?');
  let after: string | undefined;
  do {
    const { rows, next } = await scan(PURGE_QUEUE, after, PAGE_ROWS);
    await forEachConcurrent(rows, { atOnce: PAGE_ROWS }, async (row) => {
      const { cursor, email, ...data } = purgeEntryRecord(row);
      const key = { service: row['service'], node: data.node, bucket: bucketOf(data.uid), uid: data.uid };
      if ((await lookUp(ASSIGNMENT_STATEMENTS.readNodeUser, key)) === undefined) return;
      insert.run(`${key.service} ${email}`, serialize({ ...data, leftAt: Number.parseInt(cursor, 10) }));
    });
    after = next;
  } while (after !== undefined);
  return (user: string): (Placement & { leftAt: number })[] =>
    select.all(user).map(({ entry }) => deserialize(entry as Uint8Array));
}
