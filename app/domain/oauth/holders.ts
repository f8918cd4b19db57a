/**
 * Groups an account's credentials (sessions and refresh tokens) by holder, which is the browser or app that owns them.
 * Pure functions.
 *
 * Holders form a tree:
 * - A password sign-in creates a session and a root holder. The holder's id is the session's id.
 * - If a browser uses its own session to get another credential, that credential has the same holder.
 * - Any other OAuth grant creates a child of the session's holder. The child's id is the authorization code's id.
 *
 * Each credential stores its lineage: the holder ids from the root down to its own holder. A credential can therefore
 * be traced to its sign-in even after its ancestors are deleted.
 */

/**
 * The maximum number of holders in a lineage. At this depth no child is created: a new credential gets the holder of
 * the session that issues it. Real clients need a depth of 2.
 */
const LINEAGE_MAX = 8;

export interface Credential {
  readonly storedId: string;
  readonly lineage?: string | undefined;
  readonly deviceId: string | null;
  readonly createdAt: number;
}

type CredentialLineage = Pick<Credential, 'storedId' | 'lineage'>;

/** Returns the holder ids in a credential's lineage, root first. */
export function holderChain({ lineage, storedId }: CredentialLineage): readonly string[] {
  return lineage?.split(' ') ?? [storedId];
}

/** The id of the client that holds a credential. */
export function holderOf(credential: CredentialLineage): string {
  return holderChain(credential).at(-1) ?? credential.storedId;
}

/**
 * Returns the lineage for a new credential that `session` issues.
 * @param newHolder the id of the child holder to create. Omit it if the recipient already holds the session.
 */
export function lineageFrom(session: CredentialLineage, newHolder?: string): string {
  const holders = holderChain(session);
  return (newHolder === undefined || holders.length >= LINEAGE_MAX ? holders : [...holders, newHolder]).join(' ');
}

/**
 * Groups credentials into the rows of the account's "attached clients" list. Each holder has one row. If a holder has
 * registered several devices, each device after the first has a separate row.
 */
export function groupAttachedClients<T extends Credential>(credentials: readonly T[]): readonly (readonly T[])[] {
  const oldestFirst = credentials.toSorted((a, b) => a.createdAt - b.createdAt || (a.storedId < b.storedId ? -1 : 1));
  return [...Map.groupBy(oldestFirst, holderOf).values()].flatMap((holderCredentials) => {
    const extraDevices = holderCredentials.filter(({ deviceId }) => deviceId !== null).slice(1);
    return [
      holderCredentials.filter((credential) => !extraDevices.includes(credential)),
      ...extraDevices.map((credential) => [credential]),
    ];
  });
}
