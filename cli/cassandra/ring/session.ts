/** CQL sessions for the `picl-idp ring` commands, which must be able to connect while some Cassandra nodes are down. */

import type { CqlContact, PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { type CqlSession, openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import type { CassandraLogin } from '../../../app/cassandra/admin/logins.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { ClusterTarget } from '../cluster/target.ts';

export function openSession(target: ClusterTarget, login: CassandraLogin): Promise<CqlSession> {
  return connectToAny(target, (contact) => openCqlSession(contact, login));
}

/**
 * Connects to the first contact point that responds.
 * @throws the last contact point's StoreUnavailable error if none responds.
 */
export async function connectToAny<Connection>(
  { contact, otherContacts }: ClusterTarget,
  connect: (contact: CqlContact) => Promise<Connection>,
): Promise<Connection> {
  for (const candidate of [contact, ...otherContacts].slice(0, -1)) {
    try {
      return await connect(candidate);
    } catch (error) {
      if (!(error instanceof StoreUnavailable)) throw error;
    }
  }
  return connect(otherContacts.at(-1) ?? contact);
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

/**
 * Removes the given nodes from the contact points, and prefers a region without them. Keeps the first contact point if
 * no other remains.
 */
export function excludeContacts(target: ClusterTarget, nodes: readonly PlannedNode[]): ClusterTarget {
  const countIn = ({ dataCentre }: CqlContact) => nodes.filter((node) => node.dataCentre === dataCentre).length;
  const [contact = target.contact, ...otherContacts] = [target.contact, ...target.otherContacts]
    .filter(({ host }) => !nodes.some(({ address }) => address === host))
    .sort((left, right) => countIn(left) - countIn(right));
  return { ...target, contact, otherContacts };
}
