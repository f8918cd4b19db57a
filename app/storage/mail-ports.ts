/** Storage interfaces for the outgoing email queue. Each region has a separate queue. */

import type { Hex } from '../domain/accounts/hex.ts';

/** Identifies a queued email. */
export interface MailEntry {
  /** 16 random bytes. */
  readonly id: Hex;
  readonly uid: Hex;
  /** The kind of email, at most 24 characters. Only the newest email of each account and kind stays queued. */
  readonly kind: string;
  /** When the email was queued, in epoch ms. */
  readonly takenAt: number;
}

export interface QueuedMail extends MailEntry {
  /** The content, encrypted with the dbwriter's keyring. */
  readonly sealed: string;
}

/**
 * The kind of the sign-up confirmation email. A full queue drops these first, because losing one cannot lock a user out
 * of an existing account.
 */
export const SIGN_UP_MAIL_KIND = 'verify-email';

/** The kind of a pairing's notice. A new one takes over the content of the one that it replaces. */
export const PAIRING_MAIL_KIND = 'pairing';

export interface MailReader {
  /**
   * Returns when the newest email of a kind last failed to send, in ms. Undefined if it was sent, has not been tried,
   * or does not exist.
   */
  mailFailedAt(mail: Pick<MailEntry, 'uid' | 'kind'>): Promise<number | undefined>;
}

export interface MailStore {
  /**
   * Queues an email, replacing the account's older email of the same kind. If the queue is full, drops the oldest
   * sign-up confirmation. If there is none, drops the new email.
   * @param waitingMax the maximum queue length. The Cassandra store does not count the whole queue, and applies the
   * limit to the emails that one process queued in the current minute.
   * @returns the dropped email, if any. It counts as failed, unless an attempt in progress still delivers it.
   */
  addMail(mail: QueuedMail, options: { waitingMax: number }): Promise<MailEntry | undefined>;
  /** Lists the pending emails queued in the given epoch minute, ordered by id and starting after `after`. */
  waitingMails(minute: number, options: { after: Hex; limit: number }): Promise<readonly QueuedMail[]>;
  /**
   * Returns the account's email of `PAIRING_MAIL_KIND`, unless it was sent or given up. If two callers each read it and
   * then add a replacement, the later replacement wins.
   */
  waitingPairingMail(uid: Hex): Promise<QueuedMail | undefined>;
  /** Records a failed attempt, unless a newer email has replaced this one. With `isLast`, the email is not retried. */
  failMail(mail: QueuedMail, options: { failedAt: number; isLast: boolean }): Promise<void>;
  /** Removes a sent or obsolete email. Idempotent, and does not affect a newer email that replaced it. */
  endMail(mail: QueuedMail): Promise<void>;
}

/** Returns the epoch minute in which an email was queued. */
export function minuteOf({ takenAt }: Pick<MailEntry, 'takenAt'>): number {
  return Math.floor(takenAt / 60_000);
}
