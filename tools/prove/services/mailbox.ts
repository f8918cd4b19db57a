/** Reads emails over HTTP from the mail sink, the local SMTP server that captures them in tests. */

import { waitWhile } from '../../waiting.ts';

export interface ReceivedMail {
  readonly headers: Readonly<Record<string, string>>;
  readonly html: string;
  readonly text: string;
  readonly subject: string;
  readonly to: string;
}

/** Waits until a mailbox has at least `count` emails. */
export async function waitForEmails(mailUrl: string, email: string, count: number): Promise<readonly ReceivedMail[]> {
  const [localPart = ''] = email.split('@');
  let mails: readonly ReceivedMail[] = [];
  await waitWhile({ timeoutMs: 10_000, intervalMs: 20 }, async () => {
    const response = await fetch(`${mailUrl}/mail/${encodeURIComponent(localPart)}?wait=0`);
    mails = (await response.json()) as ReceivedMail[];
    return mails.length >= count ? undefined : `${localPart} received ${mails.length} of ${count} emails`;
  });
  return mails;
}

/** Waits for `count` emails and returns the newest. */
export async function waitForLastEmail(mailUrl: string, email: string, count = 1): Promise<ReceivedMail> {
  const mail = (await waitForEmails(mailUrl, email, count)).at(-1);
  if (mail === undefined) throw new Error('no email');
  return mail;
}
