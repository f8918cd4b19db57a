/**
 * The email queue on Cassandra, partitioned by region and minute. Rows are never deleted, because readers would have to
 * scan the tombstones. Instead, a sent email's row is blanked, and each partition expires by TTL.
 */

import {
  CONFIRMATION,
  type MailEntry,
  type MailReader,
  type MailStore,
  minuteOf,
  type QueuedMail,
} from '../mail-ports.ts';
import { readRow } from './claims.ts';
import type { CassandraClient } from './client.ts';
import { mailValues, numberOf, queuedMail, textOf } from './columns.ts';
import { MAIL_SECONDS } from './lifetimes.ts';
import type { StoreContext } from './operation.ts';
import { STATEMENTS } from './statements.ts';

export function createMailReader(client: Pick<CassandraClient, 'read'>): MailReader {
  return {
    mailFailedAt: async ({ uid, kind }) => {
      const newest = await readRow(client, STATEMENTS.readNewestMail, { uid, kind });
      const isOfNewest = textOf(newest, 'failed_id') === textOf(newest, 'id');
      return isOfNewest ? numberOf(newest, 'failed_at') || undefined : undefined;
    },
  };
}

export function createMailOperations({ client, region }: Pick<StoreContext, 'client' | 'region'>): MailStore {
  const seconds = MAIL_SECONDS;
  const pending = createPendingTracker();
  const newest = ({ uid, kind }: MailEntry) => readRow(client, STATEMENTS.readNewestMail, { uid, kind });
  const isNewest = async (mail: MailEntry) => textOf(await newest(mail), 'id') === mail.id;
  /**
   * A row's write timestamp is its enqueue time, so that blanking it can use a later timestamp even if the local clock
   * is behind.
   */
  const writtenAt = ({ takenAt }: MailEntry) => takenAt * 1000;
  const empty = (mail: MailEntry) => {
    const key = { region, minute: minuteOf(mail), id: mail.id };
    return client.write(STATEMENTS.emptyMail, { ...key, written_at: client.timestamp(writtenAt(mail)), seconds });
  };
  const noteFailure = ({ uid, kind, id }: MailEntry, failedAt: number) => {
    const failure = { uid, kind, failed_id: id, failed_at: failedAt };
    return client.write(STATEMENTS.failMail, { ...failure, written_at: client.timestamp(), seconds });
  };
  const giveUp = async (mail: MailEntry, failedAt: number) => {
    pending.leave(mail);
    await noteFailure(mail, failedAt);
    await empty(mail);
  };

  return {
    addMail: async (mail, { waitingMax }) => {
      const dropped = pending.take(mail, waitingMax);
      const { id, uid, kind, takenAt } = mail;
      const row = { region, minute: minuteOf(mail), ...mailValues(mail) };
      const at = client.timestamp(numberOf(await newest(mail), 'written_at'));
      await Promise.all([
        client.write(STATEMENTS.addMail, { ...row, written_at: writtenAt(mail), seconds }),
        client.write(STATEMENTS.writeNewestMail, { uid, kind, id, written_at: at, seconds }),
      ]);
      if (dropped !== undefined) await giveUp(dropped, takenAt);
      return dropped;
    },

    waitingMails: async (minute, { after, limit }) => {
      const waiting: QueuedMail[] = [];
      let last = after;
      for (;;) {
        const rows = await client.read(STATEMENTS.mailsAfter, { region, minute, after: last, rows_max: limit });
        const found = rows.map(queuedMail).filter(({ sealed }) => sealed !== '');
        // Only the newest email of each account and kind is sent.
        const isWaiting = await Promise.all(found.map(isNewest));
        waiting.push(...found.filter((_mail, index) => isWaiting[index]));
        last = textOf(rows.at(-1), 'id');
        if (rows.length < limit || waiting.length >= limit) return waiting.slice(0, limit);
      }
    },

    failMail: async (mail, { failedAt, isLast }) => {
      if (isLast) await giveUp(mail, failedAt);
      else await noteFailure(mail, failedAt);
    },

    endMail: async (mail) => {
      pending.leave(mail);
      // A failure time of 0 clears any recorded failure.
      await Promise.all([empty(mail), noteFailure(mail, 0)]);
    },
  };
}

/**
 * Tracks the pending emails that this process queued in the current minute, oldest first. Counting the whole queue
 * would be too expensive.
 */
function createPendingTracker() {
  let newest = 0;
  const taken = new Map<string, MailEntry>();
  const keyOf = ({ uid, kind }: MailEntry) => `${uid} ${kind}`;
  const leave = (mail: MailEntry): void => {
    if (taken.get(keyOf(mail))?.id === mail.id) taken.delete(keyOf(mail));
  };
  return {
    leave,
    /** @returns the email to drop, if the limit is exceeded. */
    take: ({ id, uid, kind, takenAt }: MailEntry, waitingMax: number): MailEntry | undefined => {
      const mail = { id, uid, kind, takenAt };
      if (minuteOf(mail) !== newest) taken.clear();
      newest = minuteOf(mail);
      taken.delete(keyOf(mail));
      const isFull = taken.size >= waitingMax;
      const dropped = isFull ? ([...taken.values()].find((other) => other.kind === CONFIRMATION) ?? mail) : undefined;
      taken.set(keyOf(mail), mail);
      if (dropped !== undefined) leave(dropped);
      return dropped;
    },
  };
}
