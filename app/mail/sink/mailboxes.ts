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
  const boxes = new Map<string, SinkMail[]>();
  const all = new Map<string, SinkMail>();
  /** The mailboxes to which each message was delivered, so that removing a message needs no scan of all mailboxes. */
  const keysOfMail = new WeakMap<SinkMail, readonly string[]>();
  const waiting = new Map<string, Set<() => void>>();

  let characters = 0;

  const remove = (mail: SinkMail) => {
    if (all.delete(mail.id)) characters -= sizeOf(mail);
    for (const key of keysOfMail.get(mail) ?? []) {
      const left = (boxes.get(key) ?? []).filter(({ id }) => id !== mail.id);
      if (left.length === 0) boxes.delete(key);
      else boxes.set(key, left);
    }
  };

  const evict = () => {
    for (const mail of all.values()) {
      if (all.size <= MESSAGES_MAX && characters <= CHARACTERS_MAX && now() - mail.receivedAt < AGE_MS_MAX) return;
      remove(mail);
    }
  };

  const messages = (localPart: string) => boxes.get(keyOf(localPart)) ?? [];

  return {
    messages,
    add: (mail, localParts) => {
      all.set(mail.id, mail);
      characters += sizeOf(mail);
      const keys = localParts.map(keyOf);
      keysOfMail.set(mail, keys);
      for (const key of keys) {
        boxes.set(key, [...(boxes.get(key) ?? []), mail].slice(-MAX_MESSAGES_PER_MAILBOX));
        for (const wake of waiting.get(key) ?? []) wake();
      }
      evict();
    },
    waitForMessages: (localPart, waitMs) => {
      const now = messages(localPart);
      if (now.length > 0 || waitMs === 0) return Promise.resolve(now);
      const key = keyOf(localPart);
      const { promise, resolve } = Promise.withResolvers<readonly SinkMail[]>();
      const wakers = waiting.get(key) ?? new Set();
      waiting.set(key, wakers);
      const wake = () => {
        clearTimeout(timer);
        wakers.delete(wake);
        if (wakers.size === 0) waiting.delete(key);
        resolve(messages(key));
      };
      const timer = setTimeout(wake, waitMs);
      wakers.add(wake);
      return promise;
    },
    clear: (localPart) => {
      const cleared = messages(localPart);
      boxes.delete(keyOf(localPart));
      // Keep tracking a message that is still in another mailbox, so that it is eventually evicted.
      const isKept = (mail: SinkMail) => keysOfMail.get(mail)?.some((key) => boxes.get(key)?.includes(mail));
      for (const mail of cleared) if (!isKept(mail)) remove(mail);
    },
    recent: (count) => [...all.values()].slice(-count).reverse(),
    find: (id) => all.get(id),
  };
}

function sizeOf({ text, html, headers }: SinkMail): number {
  return [text, html, ...Object.entries(headers).flat()].reduce((sum, { length }) => sum + length, 0);
}

/** Normalizes a mailbox name to lowercase NFC. */
function keyOf(localPart: string): string {
  return localPart.toLowerCase().normalize('NFC');
}
