/** Reads emails over HTTP from the mail sink, the local SMTP server that captures them in tests. */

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
  const deadline = Date.now() + 10_000;
  for (;;) {
    const response = await fetch(`${mailUrl}/mail/${encodeURIComponent(localPart)}?wait=0`);
    const mails = (await response.json()) as ReceivedMail[];
    if (mails.length >= count) return mails;
    if (Date.now() > deadline) throw new Error(`${localPart} received ${mails.length} of ${count} emails`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

/** Waits for `count` emails and returns the newest. */
export async function waitForLastEmail(mailUrl: string, email: string, count = 1): Promise<ReceivedMail> {
  const mail = (await waitForEmails(mailUrl, email, count)).at(-1);
  if (mail === undefined) throw new Error('no email');
  return mail;
}
