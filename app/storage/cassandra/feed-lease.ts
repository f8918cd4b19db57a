/**
 * The lease and checkpoint cursor of a consumer of the account event feed. Both are stored in one row and updated by
 * compare-and-swap.
 */

import type { AccountStore } from '../ports.ts';
import { readRow } from './claims.ts';
import { numberOf, textOf } from './columns.ts';
import { type StoreContext, swapRow } from './operation.ts';
import { STATEMENTS } from './statements.ts';

const { readFeedReader: read, createFeedReader: create, changeFeedReader: change } = STATEMENTS;

export function createFeedLease(context: StoreContext): Pick<AccountStore, 'takeFeed'> {
  const { client, region, newId } = context;
  return {
    takeFeed: async (reader, { holder, now, heldUntil, cursor }) => {
      const row = await readRow(client, read, { region, reader });
      if (textOf(row, 'holder') !== holder && numberOf(row, 'held_until') > now) return undefined;
      const nextCursor = cursor ?? textOf(row, 'cursor');
      const isAcquired = await swapRow(context, {
        scope: 'region',
        statements: { read, create, change },
        keys: { region, reader },
        values: { cursor: nextCursor, holder, held_until: heldUntil },
        seenId: textOf(row, 'change_id'),
        changeId: newId(),
      });
      return isAcquired ? { cursor: nextCursor || undefined } : undefined;
    },
  };
}
