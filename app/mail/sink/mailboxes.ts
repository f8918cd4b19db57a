/**
 * In-memory mailboxes of the mail sink, which captures email for testing. They are bounded by message count, size and
 * age.
 */

export interface SinkMail {
  readonly id: string;
  /** ms since the epoch */
  readonly receivedAt: number;
  readonly to: string;
  readonly subject: string;
  readonly text: string;
  readonly html: string;
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
}

export interface Mailboxes {
  add(mail: SinkMail, localParts: readonly string[]): void;
  /** Oldest first. */
  messages(localPart: string): readonly SinkMail[];
  /** Resolves as soon as the mailbox has messages, or with an empty list after `waitMs`. */
  waitForMessages(localPart: string, waitMs: number): Promise<readonly SinkMail[]>;
  clear(localPart: string): void;
  /** Newest first. */
  recent(count: number): readonly SinkMail[];
  find(id: string): SinkMail | undefined;
}

const MAX_MESSAGES_PER_MAILBOX = 100;
const MESSAGES_MAX = 5000;
/** The total size of all messages. A typical email from this service has about 3,000 characters. */
const CHARACTERS_MAX = 2 ** 25;
const AGE_MS_MAX = 24 * 3_600_000;

export function createMailboxes(now: () => number): Mailboxes {
  const mailboxes = new Map<string, SinkMail[]>();
  const messagesById = new Map<string, SinkMail>();
  /** The mailboxes to which each message was delivered, so that removing a message needs no scan of all mailboxes. */
  const mailboxKeysByMail = new WeakMap<SinkMail, readonly string[]>();
  const waitersByMailbox = new Map<string, Set<() => void>>();

  let totalCharacters = 0;

  const remove = (mail: SinkMail) => {
    if (messagesById.delete(mail.id)) totalCharacters -= sizeOf(mail);
    for (const key of mailboxKeysByMail.get(mail) ?? []) {
      const remaining = (mailboxes.get(key) ?? []).filter(({ id }) => id !== mail.id);
      if (remaining.length === 0) mailboxes.delete(key);
      else mailboxes.set(key, remaining);
    }
  };

  const evict = () => {
    for (const mail of messagesById.values()) {
      if (
        messagesById.size <= MESSAGES_MAX &&
        totalCharacters <= CHARACTERS_MAX &&
        now() - mail.receivedAt < AGE_MS_MAX
      )
        return;
      remove(mail);
    }
  };

  const messages = (localPart: string) => mailboxes.get(mailboxKey(localPart)) ?? [];

  return {
    messages,
    add: (mail, localParts) => {
      messagesById.set(mail.id, mail);
      totalCharacters += sizeOf(mail);
      const keys = localParts.map(mailboxKey);
      mailboxKeysByMail.set(mail, keys);
      for (const key of keys) {
        mailboxes.set(key, [...(mailboxes.get(key) ?? []), mail].slice(-MAX_MESSAGES_PER_MAILBOX));
        for (const wake of waitersByMailbox.get(key) ?? []) wake();
      }
      evict();
    },
    waitForMessages: (localPart, waitMs) => {
      const existing = messages(localPart);
      if (existing.length > 0 || waitMs === 0) return Promise.resolve(existing);
      const key = mailboxKey(localPart);
      const { promise, resolve } = Promise.withResolvers<readonly SinkMail[]>();
      const waiters = waitersByMailbox.getOrInsertComputed(key, () => new Set());
      const wake = () => {
        clearTimeout(timer);
        waiters.delete(wake);
        if (waiters.size === 0) waitersByMailbox.delete(key);
        resolve(messages(key));
      };
      const timer = setTimeout(wake, waitMs);
      waiters.add(wake);
      return promise;
    },
    clear: (localPart) => {
      const cleared = messages(localPart);
      mailboxes.delete(mailboxKey(localPart));
      // Keep tracking a message that is still in another mailbox, so that it is eventually evicted.
      const isInAnyMailbox = (mail: SinkMail) =>
        mailboxKeysByMail.get(mail)?.some((key) => mailboxes.get(key)?.includes(mail));
      for (const mail of cleared) if (!isInAnyMailbox(mail)) remove(mail);
    },
    recent: (count) => [...messagesById.values()].slice(-count).reverse(),
    find: (id) => messagesById.get(id),
  };
}

function sizeOf({ text, html, headers }: SinkMail): number {
  return [text, html, ...Object.entries(headers).flat()].reduce((sum, { length }) => sum + length, 0);
}

/** Normalizes a mailbox name to lowercase NFC. */
function mailboxKey(localPart: string): string {
  return localPart.toLowerCase().normalize('NFC');
}
