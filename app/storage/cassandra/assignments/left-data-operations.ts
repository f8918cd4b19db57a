/**
 * The purge queue on Cassandra, which lists the obsolete data that users left on storage nodes ("left data"). The
 * queue has one partition per day. Entries are not deleted individually: an entry counts as purged once its row in the
 * `node_users` index is deleted. A partition is dropped once all its entries are purged.
 */

import type { AssignmentStore, LeftData } from '../../assignment-ports.ts';
import type { NamedValues } from '../client.ts';
import { numberOf, textOf } from '../columns.ts';
import { hasAbandonedUid, storedAssignment } from './assignment-row.ts';
import { purgeEntryRecord } from './columns.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';
import { bucketOf, cursorAt, dayOf, readAssignment } from './user-change.ts';
import type { AssignmentContext } from './user-operations.ts';

const DAYS_MAX = 4000;
const PAGE_SIZE = 100;
/** Days for which a past day's partition may still receive entries, to allow for clock skew. */
const GRACE_DAYS = 2;

interface DayQuery {
  readonly day: number;
  readonly after: string;
  readonly end: string;
  readonly rowsMax: number;
}

export type PurgeEntry = Omit<LeftData, 'isNodeDown'> & { readonly node: string };

type Client = AssignmentContext['client'];

export function createLeftDataOperations(context: AssignmentContext): Pick<AssignmentStore, 'leftData' | 'forgetData'> {
  const { client, nodesOf, now } = context;

  /** Returns false if the data is already purged, or if the reassignment that queued it was never applied. */
  const needsPurge = async (service: string, { email, uid, node }: PurgeEntry): Promise<boolean> => {
    const [nodeUserRow] = await client.read(ASSIGNMENT_STATEMENTS.readNodeUser, userKeys(service, { node, uid }));
    return nodeUserRow !== undefined && hasAbandonedUid(await readAssignment(context, { service, email }), uid);
  };
  const readDueEntries = async (service: string, { day, after, end: endCursor, rowsMax }: DayQuery) => {
    const dueEntries: PurgeEntry[] = [];
    for await (const page of readPages(client, { service, day, after })) {
      const beforeCutoff = page.filter(({ cursor }) => cursor < endCursor);
      const needPurge = await Promise.all(beforeCutoff.map((entry) => needsPurge(service, entry)));
      dueEntries.push(...beforeCutoff.filter((_, index) => needPurge[index]));
      if (dueEntries.length >= rowsMax || beforeCutoff.length < page.length)
        return { entries: dueEntries.slice(0, rowsMax), isWholeDay: false };
    }
    return { entries: dueEntries, isWholeDay: true };
  };
  const dropDay = async (service: string, day: number) => {
    await client.write(ASSIGNMENT_STATEMENTS.dropLeftData, { service, day, written_at: client.timestamp() });
    await client.write(ASSIGNMENT_STATEMENTS.dropLeftDay, { service, day, written_at: client.timestamp() });
  };

  return {
    leftData: async (service, { leftBefore, after = '', rowsMax }) => {
      const { nodes } = await nodesOf(service);
      const endCursor = cursorAt(leftBefore);
      const firstDay = after === '' ? 0 : dayOf(after);
      const data: LeftData[] = [];
      for (const day of await listDays(client, { service, firstDay })) {
        const query = { day, after, end: endCursor, rowsMax: rowsMax - data.length };
        const { entries, isWholeDay } = await readDueEntries(service, query);
        for (const entry of entries) {
          const storageNode = nodes.find(({ node }) => node === entry.node);
          data.push({ ...entry, node: storageNode?.node, isNodeDown: storageNode?.down === true });
        }
        if (!isWholeDay) break;
        const canDropDay = day > firstDay && day < dayOf(cursorAt(now())) - GRACE_DAYS;
        if (canDropDay && entries.length === 0) await dropDay(service, day);
      }
      return data;
    },

    forgetData: async (service, { uid, cursor }) => {
      const [row] = await client.read(ASSIGNMENT_STATEMENTS.readLeft, { service, day: dayOf(cursor), cursor });
      if (row === undefined) return;
      const keys = userKeys(service, { node: textOf(row, 'node'), uid });
      await client.write(ASSIGNMENT_STATEMENTS.dropNodeUser, { ...keys, written_at: client.timestamp() });
    },
  };
}

/** Counts the former users with unpurged data on each node, using local reads. */
export async function countUnpurgedUsers(client: Client, service: string): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  // Count each uid once, because two concurrent changes of a user can queue the same uid twice.
  const countedUids = new Set<number>();
  const countEntry = async ({ email, uid, node }: PurgeEntry) => {
    if (countedUids.has(uid)) return;
    countedUids.add(uid);
    const [[nodeUserRow], [row]] = await Promise.all([
      client.read(ASSIGNMENT_STATEMENTS.readNodeUser, userKeys(service, { node, uid })),
      client.read(ASSIGNMENT_STATEMENTS.readAssignment, { service, email }),
    ]);
    if (nodeUserRow !== undefined && hasAbandonedUid(storedAssignment(row), uid))
      counts.set(node, (counts.get(node) ?? 0) + 1);
  };
  for (const day of await listDays(client, { service, firstDay: 0 }))
    for await (const page of readPages(client, { service, day, after: '' })) await Promise.all(page.map(countEntry));
  return counts;
}

/** Returns all entries without paging, including those already purged. */
export async function listPurgeEntries(client: Client, service: string): Promise<readonly PurgeEntry[]> {
  const entries: PurgeEntry[] = [];
  for (const day of await listDays(client, { service, firstDay: 0 }))
    for await (const page of readPages(client, { service, day, after: '' })) entries.push(...page);
  return entries;
}

/** Lists the days that have entries, oldest first. */
async function listDays(
  client: Client,
  { service, firstDay }: { readonly service: string; readonly firstDay: number },
): Promise<readonly number[]> {
  const rows = await client.read(ASSIGNMENT_STATEMENTS.readLeftDays, { service, day: firstDay, rows_max: DAYS_MAX });
  return rows.map((row) => numberOf(row, 'day'));
}

/** Yields the entries of a day, one page at a time. */
async function* readPages(
  client: Client,
  { service, day, after }: { readonly service: string; readonly day: number; readonly after: string },
): AsyncGenerator<readonly PurgeEntry[]> {
  let entries: readonly PurgeEntry[] = [];
  do {
    const query = { service, day, after: entries.at(-1)?.cursor ?? after, rows_max: PAGE_SIZE };
    entries = (await client.read(ASSIGNMENT_STATEMENTS.readLeftData, query)).map(purgeEntryRecord);
    yield entries;
  } while (entries.length === PAGE_SIZE);
}

function userKeys(service: string, { node, uid }: Pick<PurgeEntry, 'node' | 'uid'>): NamedValues {
  return { service, node, bucket: bucketOf(uid), uid };
}
