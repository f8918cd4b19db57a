/**
 * Renames users and storage nodes on Cassandra when a server's host name changes. A user's `email` has the form
 * `UID@HOST`, so it changes too. Each operation spans several partitions, so it copies first and deletes last, and can
 * be rerun after an interruption. If a user exists under both names, the `node_users` table has the valid name.
 */

import type { AssignmentStore } from '../../assignment-ports.ts';
import { StoreUnavailable } from '../../errors.ts';
import { numberOf, textOf } from '../columns.ts';
import { purgeEntryValues } from './columns.ts';
import { listPurgeEntries, type PurgeEntry } from './left-data-operations.ts';
import { scanNodeUsers } from './node-operations.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';
import { bucketOf, changeAssignment, dayOf, readAssignment, replaceAssignment } from './user-change.ts';
import type { AssignmentContext } from './user-operations.ts';

type MoveOperations = Pick<AssignmentStore, 'usersOf' | 'renameUsers' | 'moveNodeUsers'>;

interface NodeUser {
  readonly node: string;
  readonly uid: number;
  readonly email: string;
}

export function createMoveOperations(context: AssignmentContext): MoveOperations {
  const { client, nodesOf } = context;
  const listNodeUsers = async (service: string, node: string): Promise<readonly NodeUser[]> => {
    const entries: NodeUser[] = [];
    for await (const row of scanNodeUsers(client, { service, node }))
      entries.push({ node, uid: numberOf(row, 'uid'), email: textOf(row, 'email') });
    return entries;
  };
  return {
    usersOf: async (service) => {
      const users = new Set<string>();
      for (const { node } of (await nodesOf(service)).nodes)
        for (const { uid, email } of await listNodeUsers(service, node))
          if ((await readAssignment(context, { service, email }))?.uid === uid) users.add(email);
      return [...users];
    },

    renameUsers: async (service, renames) => {
      const purgeEntriesByEmail = Map.groupBy(await listPurgeEntries(client, service), ({ email }) => email);
      for (const { from, to } of renames) {
        const entries = purgeEntriesByEmail.get(from) ?? [];
        await renameUser(context, service, { from, to, entries });
        purgeEntriesByEmail.delete(from);
        purgeEntriesByEmail.set(to, entries);
      }
    },

    moveNodeUsers: async (service, { from, to }) => {
      const { nodes } = await nodesOf(service);
      const [source, target] = [from, to].map((nodeUrl) => nodes.find(({ node }) => node === nodeUrl));
      if (source === undefined || target === undefined) return 'unknown-node';
      const entries = await listNodeUsers(service, from);
      for (const { uid, email } of entries) {
        await writeNodeUser(context, service, { node: to, uid, email });
        await changeAssignment(context, { service, email }, (stored) => {
          if (stored.uid !== uid || stored.node !== from) return undefined;
          const isUnassigned = stored.isUnassigned || stored.placedAt <= source.revokedAt;
          // An earlier revocation of the target node must not apply to the moved users.
          return { ...stored, node: to, isUnassigned, placedAt: Math.max(stored.placedAt, target.revokedAt + 1) };
        });
      }
      for (const entry of await listPurgeEntries(client, service))
        if (entry.node === from) await writePurgeEntry(context, service, { ...entry, node: to });
      for (const { uid } of entries) {
        const keys = { service, node: from, bucket: bucketOf(uid), uid };
        await client.write(ASSIGNMENT_STATEMENTS.dropNodeUser, { ...keys, written_at: client.timestamp() });
      }
      return 'moved';
    },
  };
}

async function renameUser(
  context: AssignmentContext,
  service: string,
  { from, to, entries }: { readonly from: string; readonly to: string; readonly entries: readonly PurgeEntry[] },
): Promise<void> {
  const { client } = context;
  const stored = await readAssignment(context, { service, email: from });
  if (stored === undefined) return;
  const target = { service, email: to };
  const existingTarget = await readAssignment(context, target);
  // A row that `node_users` does not list under the new name is left from an interrupted rename, and may be
  // overwritten.
  if (existingTarget !== undefined && (await readIndexedEmail(context, service, existingTarget)) === to)
    throw new Error(`${from} cannot be renamed: there is already a user ${to}`);
  const next = { ...stored, changeId: context.newId() };
  if (!(await replaceAssignment(context, target, { seenId: existingTarget?.changeId ?? '', next })))
    throw new StoreUnavailable(`${to} changed while ${from} was being renamed: try again`);
  for (const entry of entries) await writePurgeEntry(context, service, { ...entry, email: to });
  if ((await readIndexedEmail(context, service, stored)) !== undefined)
    await writeNodeUser(context, service, { ...stored, email: to });
  const deleteParameters = { service, email: from, seen_change_id: stored.changeId };
  await client.executeSerial(ASSIGNMENT_STATEMENTS.dropAssignment, deleteParameters, 'global');
}

/** Returns the `email` that `node_users` has for a uid, or undefined once the uid's data is purged. */
async function readIndexedEmail(
  { client }: AssignmentContext,
  service: string,
  { node, uid }: Pick<NodeUser, 'node' | 'uid'>,
): Promise<string | undefined> {
  const [row] = await client.read(ASSIGNMENT_STATEMENTS.readNodeUser, { service, node, bucket: bucketOf(uid), uid });
  return row && textOf(row, 'email');
}

async function writeNodeUser(
  { client }: AssignmentContext,
  service: string,
  { node, uid, email }: NodeUser,
): Promise<void> {
  const values = { service, node, bucket: bucketOf(uid), uid, email };
  await client.write(ASSIGNMENT_STATEMENTS.writeNodeUser, { ...values, written_at: client.timestamp() });
}

async function writePurgeEntry({ client }: AssignmentContext, service: string, entry: PurgeEntry): Promise<void> {
  const values = { service, day: dayOf(entry.cursor), ...purgeEntryValues(entry) };
  await client.write(ASSIGNMENT_STATEMENTS.writeLeftData, { ...values, written_at: client.timestamp() });
}
