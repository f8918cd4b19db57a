/** Handles email bounces and complaints, which SES delivers through SNS to an SQS queue. */

import * as z from 'zod';
import { readTopicMessage } from '../../platform/aws/queue-reader.ts';
import type { Log } from '../../platform/log/log.ts';
import { findAccountByAddress } from '../../storage/account-lookup.ts';
import type { AccountStore } from '../../storage/ports.ts';
import { deleteEvent } from './commands/account-events.ts';

const recipients = z.array(z.object({ emailAddress: z.string().max(320) })).max(100);

const bounce = z.object({ bounceType: z.string(), bouncedRecipients: recipients });
const complaint = z.object({ complainedRecipients: recipients });

/**
 * SES identity notifications use `notificationType`, and configuration set events use `eventType`. Other fields are
 * ignored.
 */
const sesNotification = z.union([
  z.object({ notificationType: z.literal('Bounce'), bounce }),
  z.object({ notificationType: z.literal('Complaint'), complaint }),
  z.object({ eventType: z.literal('Bounce'), bounce }),
  z.object({ eventType: z.literal('Complaint'), complaint }),
]);

interface BounceNotice {
  readonly kind: 'bounce' | 'complaint';
  readonly email: string;
}

/** A placeholder requester, because bounces do not come from a client. */
const REQUESTER = { clientAddress: 'bounces' };

/**
 * Handles one message from the bounce queue. An invalid message is logged and dropped, so that it is not redelivered
 * forever.
 */
export async function handleBounceMessage(body: string, deps: Parameters<typeof handleBounce>[1]): Promise<void> {
  const notices = readBounceMessage(body);
  if (notices === undefined) deps.log.warn('ignored a bounce queue message that is not an SES notification');
  for (const notice of notices ?? []) await handleBounce(notice, deps);
}

/** Deletes an unverified account after a hard bounce or complaint. Only logs it for a verified or locked account. */
export async function handleBounce(
  { kind, email }: BounceNotice,
  { store, now, log }: { store: AccountStore; now: () => number; log: Log },
): Promise<void> {
  const account = await findAccountByAddress(store, email, REQUESTER);
  if (account === undefined) {
    log.info({ bounce: kind, outcome: 'unknown-account' }, 'email bounce or complaint received');
    return;
  }
  // The security record may hold an operator's lock, which a deletion would lift.
  if (!account.verified && (await store.confirmedAccount(account, REQUESTER))?.sealedSecurity !== undefined) {
    log.info({ bounce: kind, uid: account.uid, outcome: 'has-security-record' }, 'email bounce or complaint received');
    return;
  }
  const at = now();
  const outcome = await store.deleteAccount(account, {
    deadAt: at,
    onlyUnverified: true,
    events: [deleteEvent(account.uid, at)],
  });
  log.info({ bounce: kind, uid: account.uid, outcome }, 'email bounce or complaint received');
}

/**
 * Extracts the affected addresses from a queue message. Returns an empty list for a transient bounce, and undefined for
 * an invalid message.
 */
export function readBounceMessage(body: string): readonly BounceNotice[] | undefined {
  const parsed = sesNotification.safeParse(readTopicMessage(body));
  return parsed.success ? noticesOf(parsed.data) : undefined;
}

function noticesOf(notification: z.infer<typeof sesNotification>): readonly BounceNotice[] {
  if ('complaint' in notification) {
    return notification.complaint.complainedRecipients.map(({ emailAddress: email }) => ({ kind: 'complaint', email }));
  }
  const { bounceType, bouncedRecipients } = notification.bounce;
  return bounceType === 'Permanent'
    ? bouncedRecipients.map(({ emailAddress: email }) => ({ kind: 'bounce', email }))
    : [];
}
