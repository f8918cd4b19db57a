/**
 * Groups an account's sessions and refresh tokens by the client that holds them, and traces what issued them. Pure.
 *
 * A password sign-in creates a holder, identified by its session id. A browser that proves that it has the session gets its further
 * credentials under the same holder. Any other grant starts a holder that descends from the session's, with the id of its authorization code.
 * Each credential stores the whole chain, so that it can be traced after the credentials in between are gone.
 */

/** The maximum chain length. A credential that is issued deeper than this joins the holder that issued it. Real clients reach 2. */
const LINEAGE_MAX = 8;

export interface Credential {
  readonly storedId: string;
  readonly lineage?: string | undefined;
  readonly deviceId: string | null;
  readonly createdAt: number;
}

type Traced = Pick<Credential, 'storedId' | 'lineage'>;

/** The ids of a credential's holders, from the sign-in with the password to its own. */
export function holdersOf({ lineage, storedId }: Traced): readonly string[] {
  return lineage?.split(' ') ?? [storedId];
}

/** The id of the client that holds a credential. */
export function holderOf(credential: Traced): string {
  return holdersOf(credential).at(-1) ?? credential.storedId;
}

/**
 * The lineage of a credential that a session issues.
 * @param newHolder id for a client that does not hold the session; undefined for one that does
 */
export function lineageFrom(session: Traced, newHolder?: string): string {
  const holders = holdersOf(session);
  return (newHolder === undefined || holders.length >= LINEAGE_MAX ? holders : [...holders, newHolder]).join(' ');
}

/** The entries of the list of attached clients: one for each holder, and one for each further device that a holder has registered. */
export function attachedEntries<One extends Credential>(credentials: readonly One[]): readonly (readonly One[])[] {
  const oldestFirst = credentials.toSorted((a, b) => a.createdAt - b.createdAt || (a.storedId < b.storedId ? -1 : 1));
  return [...Map.groupBy(oldestFirst, holderOf).values()].flatMap((held) => {
    const further = held.filter(({ deviceId }) => deviceId !== null).slice(1);
    return [held.filter((one) => !further.includes(one)), ...further.map((one) => [one])];
  });
}
