/** Brings an account's row to a quorum of every serving region, so that local reads there enforce its latest change. */

import { StoreUnavailable } from '../errors.ts';
import { findCassandraFailure } from './errors.ts';
import { activeFence, RETURNING_PREFIX, SELECT_FENCES } from './fences.ts';
import { catchUnavailable } from './lwt.ts';
import type { StoreContext } from './operation.ts';
import { STATEMENTS } from './statements.ts';

/** @returns the data centers that did not confirm. @throws StoreUnavailable if this region fails. */
export async function replicateAccount(
  { client, region }: Pick<StoreContext, 'client' | 'region'>,
  normalizedEmail: string,
): Promise<readonly string[]> {
  const serving = client.dataCentres('picl');
  if (serving.length === 1) return [];
  // The polled fence may be too old: a change that skips a region must precede the copy that `region unfence` makes.
  const fence = activeFence(await client.read(SELECT_FENCES, []), serving);
  const skipped = fence?.reason.startsWith(RETURNING_PREFIX) ? undefined : fence?.region;
  const others = serving.filter((name) => name !== region && name !== skipped);
  if (serving.length > 0 && others.length === 0) return [];

  // Blocking read repair writes the newest cells to each replica that was read, before the read returns.
  const everywhere = { confirmed: 'each-quorum' } as const;
  const key = { normalized_email: normalizedEmail };
  const read = () => client.read(STATEMENTS.readWholeAccount, key, everywhere);
  // If the link fails during the repair, a spare local replica can acknowledge it instead. The second read then fails.
  const result = await catchUnavailable(read().then(read));
  if (!(result instanceof StoreUnavailable)) return [];
  if (others.length === 0 || findCassandraFailure(result)?.kind === 'busy') throw result;

  // No consistency level leaves out the witness. It has no replica of the fences, so they show which side failed.
  const witnesses = client.dataCentres('picl_claims').filter((name) => !serving.includes(name));
  if (witnesses.length === 0) return others;
  const probe = await catchUnavailable(client.read(SELECT_FENCES, [], everywhere));
  return probe instanceof StoreUnavailable ? others : [...others, ...witnesses.map((name) => `${name} (witness)`)];
}
