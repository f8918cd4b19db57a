/**
 * Defines the `confirmRead` command, which looks up an account, session or token in the primary MySQL database.
 *
 * A webhead (the public API server) that reads from a replica can miss a row that was just written. If its replica
 * lacks the row or is stale, it sends this command to the dbwriter, the service that is connected to the primary.
 */

import * as z from 'zod';
import type { AccountReader } from '../storage/ports.ts';
import type { WriterOf } from './table.ts';
import { outcomeSchema } from './values.ts';

const lookupSchema = z.strictObject({
  /** What to look up: an account (by `email` or `uid`), a session, or one of the kinds of one-time token. */
  kind: z.enum([
    'email',
    'uid',
    'session',
    'keyFetchToken',
    'passwordChangeToken',
    'passwordForgotToken',
    'accountResetToken',
    'authorizationCode',
    'pendingSession',
  ]),
  /** Depending on `kind`: a normalized email address, a uid, or the id under which the session or token is stored. */
  key: z.string().max(4096),
});
export type Lookup = z.infer<typeof lookupSchema>;

export const CONFIRM_COMMANDS = {
  /** `record` is absent if nothing was found. Like a read of the replica, it omits the account's encrypted fields. */
  confirmRead: { input: lookupSchema, outcome: outcomeSchema('read', { record: z.unknown().optional() }) },
} as const;

/** An async function for each command, from its input to its outcome. */
type ConfirmHandlers = WriterOf<typeof CONFIRM_COMMANDS>;

/** Reads take a client address for rate limiting. This is a placeholder, since the webhead has applied that limit. */
const REQUESTER = { clientAddress: 'webhead' };

/** Creates the dbwriter's handler for `confirmRead`. */
export function createConfirmCommands(primary: AccountReader): ConfirmHandlers {
  const findRecord = ({ kind, key }: Lookup) => {
    if (kind === 'email') return primary.accountByEmail(key, REQUESTER);
    if (kind === 'uid') return primary.accountByUid(key, REQUESTER);
    if (kind === 'session') return primary.sessionWithAccount(key, REQUESTER);
    return primary.oneTimeTokenWithAccount(kind, key, REQUESTER);
  };
  return { confirmRead: async (lookup) => ({ outcome: 'read', record: await findRecord(lookup) }) };
}
