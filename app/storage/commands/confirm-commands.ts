/** The dbwriter command with which a webhead repeats a read of its MySQL replica at the writer. */

import * as z from 'zod';
import type { AccountReader } from '../ports.ts';
import type { WriterOf } from './table.ts';
import { outcomeSchema } from './values.ts';

const lookup = z.strictObject({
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
  /** A normalized email address, a uid or a token's stored id. */
  key: z.string().max(4096),
});
export type Lookup = z.infer<typeof lookup>;

export const CONFIRM_COMMANDS = {
  /** Returns what the webhead's own reader would, and so none of the account's encrypted fields. */
  confirmRead: { input: lookup, outcome: outcomeSchema('read', { record: z.unknown().optional() }) },
} as const;

/** The webhead has already applied the limits for its client. */
const REQUESTER = { clientAddress: 'webhead' };

export function createConfirmCommands(reader: AccountReader): WriterOf<typeof CONFIRM_COMMANDS> {
  const read = ({ kind, key }: Lookup) => {
    if (kind === 'email') return reader.accountByEmail(key, REQUESTER);
    if (kind === 'uid') return reader.accountByUid(key, REQUESTER);
    if (kind === 'session') return reader.sessionWithAccount(key, REQUESTER);
    return reader.oneTimeTokenWithAccount(kind, key, REQUESTER);
  };
  return { confirmRead: async (input) => ({ outcome: 'read', record: await read(input) }) };
}
