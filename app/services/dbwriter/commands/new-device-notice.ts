/** Tells a user by email that a new device has signed in to their account. */

import type { RequestContext } from '../../../dbwriter-protocol/values.ts';
import { parseUserAgent } from '../../../domain/accounts/user-agent.ts';
import type { AccountRecord } from '../../../storage/records.ts';
import type { CommandContext } from './context.ts';
import { sendNotice } from './queue-mail.ts';

/** Emails the user if this combination of browser, operating system and address has not signed in recently. */
export async function notifyOfNewDevice(
  context: CommandContext,
  account: AccountRecord,
  request: RequestContext,
): Promise<void> {
  const { clientAddress } = request;
  const device = describeDevice(request);
  if (await context.limits.isNewDevice({ uid: account.uid, clientAddress, device }))
    await sendNotice(context, account, { kind: 'new-sign-in', detail: device });
}

/** Returns a description such as "Firefox, Linux, 192.0.2.1". */
export function describeDevice({ clientAddress, userAgent }: RequestContext): string {
  const { program, system } = parseUserAgent(userAgent ?? '');
  return [program, system, clientAddress].filter(Boolean).join(', ');
}
