/** CQL sessions for the `picl-idp ring` commands, which must be able to connect while some Cassandra nodes are down. */

import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { type CqlSession, openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import type { CassandraLogin } from '../../../app/cassandra/admin/logins.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { ClusterTarget } from '../cluster/target.ts';

/**
 * Connects to the first contact point that responds.
 * @throws the last contact point's StoreUnavailable error if none responds.
 */
export async function openSession(
  { contact, otherContacts }: ClusterTarget,
  login: CassandraLogin,
): Promise<CqlSession> {
  for (const candidate of [contact, ...otherContacts].slice(0, -1)) {
    try {
      return await openCqlSession(candidate, login);
    } catch (error) {
      if (!(error instanceof StoreUnavailable)) throw error;
    }
  }
  return openCqlSession(otherContacts.at(-1) ?? contact, login);
}

/**
 * Returns an operator session that connects on first use. Some operations send no CQL, or run while the cluster is
 * down.
 */
export function lazySession(target: ClusterTarget): CqlSession {
  let opening: Promise<CqlSession> | undefined;
  const connect = () => {
    opening ??= target
      .login('operator')
      .then((login) => openSession(target, login))
      .catch((error: unknown) => {
        // Let the next statement try again.
        opening = undefined;
        throw error;
      });
    return opening;
  };
  return {
    read: async (...args) => (await connect()).read(...args),
    write: async (...args) => (await connect()).write(...args),
    change: async (...args) => (await connect()).change(...args),
    executeSerial: async (...args) => (await connect()).executeSerial(...args),
    close: async () => (await opening?.catch(() => undefined))?.close(),
  };
}

/** Removes the given nodes from the contact points. Keeps the first contact point if no other remains. */
export function excludeContacts(target: ClusterTarget, nodes: readonly PlannedNode[]): ClusterTarget {
  const [contact = target.contact, ...otherContacts] = [target.contact, ...target.otherContacts].filter(
    ({ host }) => !nodes.some(({ address }) => address === host),
  );
  return { ...target, contact, otherContacts };
}
