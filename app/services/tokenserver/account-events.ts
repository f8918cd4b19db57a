/**
 * The token server's consumer of account events. It revokes a user's credentials after an account deletion or password
 * change.
 */

import * as z from 'zod';
import type { AssignmentWriter } from '../../dbwriter-protocol/table.ts';
import { readTopicMessage } from '../../platform/aws/queue-reader.ts';
import type { Log } from '../../platform/log/log.ts';

const uid = z.string().regex(/^[\w-]{1,64}(@[\w.:-]{1,190})?$/);
const iss = z.string().max(190).optional();

/** Events that revoke credentials. Other events and unknown fields are ignored. */
const accountEvent = z.discriminatedUnion('event', [
  z.object({ event: z.literal('delete'), uid, iss }),
  z.object({ event: z.enum(['reset', 'passwordChange']), uid, iss, generation: z.int().positive() }),
]);

interface AccountEventsOptions {
  readonly writer: Pick<AssignmentWriter, 'applyAccountEvent'>;
  /** The default account host, for events without an issuer. */
  readonly usersHost: string;
  readonly log: Log;
}

/** Creates the handler for the account event queue. Messages may be duplicated or late. */
export function createAccountEvents(options: AccountEventsOptions): (body: string) => Promise<void> {
  const { writer, usersHost, log } = options;
  return async (body) => {
    const parsed = accountEvent.safeParse(readTopicMessage(body));
    if (!parsed.success) {
      log.info('ignored an account event message that revokes no credentials');
      return;
    }
    const { data: event } = parsed;
    const email = event.uid.includes('@') ? event.uid : `${event.uid}@${event.iss ?? usersHost}`;
    await writer.applyAccountEvent(
      event.event === 'delete'
        ? { kind: 'delete', email }
        : { kind: 'password-set', email, generation: event.generation },
    );
  };
}
