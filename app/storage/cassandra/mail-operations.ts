/**
 * The email queue on Cassandra, partitioned by region and minute. Rows are never deleted, because readers would have to
 * scan the tombstones. Instead, a sent email's content is cleared, and rows expire by TTL.
 * A second table has a pointer row for each account and kind of email. It holds the ID of the newest email and the last
 * delivery failure.
 */

import {
  type MailEntry,
  type MailReader,
  type MailStore,
  minuteOf,
  PAIRING_MAIL_KIND,
  type QueuedMail,
  SIGN_UP_MAIL_KIND,
} from '../mail-ports.ts';
import { readRow } from './claims.ts';
import type { CassandraClient } from './client.ts';
import { mailValues, numberOf, queuedMail, textOf } from './columns.ts';
import { MAIL_SECONDS } from './lifetimes.ts';
import type { StoreContext } from './operation.ts';
import { STATEMENTS } from './statements.ts';

/** A pointer row does not say where its email is. For a pairing's notice, a row of this kind has `REGION MINUTE ID`. */
const PAIRING_LOCATION_KIND = 'pairing-location';

export function createMailReader(client: Pick<CassandraClient, 'read'>): MailReader {
  return {
    mailFailedAt: async ({ uid, kind }) => {
      const newestMail = await readRow(client, STATEMENTS.readNewestMail, { uid, kind });
      const hasNewestFailed = textOf(newestMail, 'failed_id') === textOf(newestMail, 'id');
      return hasNewestFailed ? numberOf(newestMail, 'failed_at') || undefined : undefined;
    },
  };
}

export function createMailOperations({ client, region }: Pick<StoreContext, 'client' | 'region'>): MailStore {
  const ttlSeconds = MAIL_SECONDS;
  const pending = createPendingTracker();
  const readNewest = ({ uid, kind }: MailEntry) => readRow(client, STATEMENTS.readNewestMail, { uid, kind });
  const isNewest = async (mail: MailEntry) => textOf(await readNewest(mail), 'id') === mail.id;
  /**
   * Returns a queue row's write timestamp: its enqueue time (`takenAt`) in microseconds. Any process can compute this
   * value, so `clearContent` can use a later timestamp even if the local clock is behind.
   */
  const writtenAt = ({ takenAt }: MailEntry) => takenAt * 1000;
  const clearContent = (mail: MailEntry) => {
    const key = { region, minute: minuteOf(mail), id: mail.id };
    return client.write(STATEMENTS.eraseMailContent, {
      ...key,
      written_at: client.timestamp(writtenAt(mail)),
      seconds: ttlSeconds,
    });
  };
  const recordFailure = ({ uid, kind, id }: MailEntry, failedAt: number) => {
    const failure = { uid, kind, failed_id: id, failed_at: failedAt };
    return client.write(STATEMENTS.recordMailFailure, {
      ...failure,
      written_at: client.timestamp(),
      seconds: ttlSeconds,
    });
  };
  const giveUp = async (mail: MailEntry, failedAt: number) => {
    pending.leave(mail);
    await recordFailure(mail, failedAt);
    await clearContent(mail);
  };

  return {
    addMail: async (mail, { waitingMax }) => {
      const dropped = pending.take(mail, waitingMax);
      const { id, uid, kind, takenAt } = mail;
      const row = { region, minute: minuteOf(mail), ...mailValues(mail) };
      const pointerTimestamp = client.timestamp(numberOf(await readNewest(mail), 'written_at'));
      const writePointer = (pointer: { kind: string; id: string }) =>
        client.write(STATEMENTS.writeNewestMail, {
          uid,
          ...pointer,
          written_at: pointerTimestamp,
          seconds: ttlSeconds,
        });
      await Promise.all([
        client.write(STATEMENTS.addMail, { ...row, written_at: writtenAt(mail), seconds: ttlSeconds }),
        writePointer({ kind, id }),
        kind === PAIRING_MAIL_KIND &&
          writePointer({ kind: PAIRING_LOCATION_KIND, id: `${region} ${row.minute} ${id}` }),
      ]);
      if (dropped !== undefined) await giveUp(dropped, takenAt);
      return dropped;
    },

    waitingMails: async (minute, { after, limit }) => {
      const waiting: QueuedMail[] = [];
      let lastId = after;
      for (;;) {
        const rows = await client.read(STATEMENTS.mailsAfter, { region, minute, after: lastId, rows_max: limit });
        const unsent = rows.map(queuedMail).filter(({ sealed }) => sealed !== '');
        // Only the newest email of each account and kind is sent.
        const isWaiting = await Promise.all(unsent.map(isNewest));
        waiting.push(...unsent.filter((_mail, index) => isWaiting[index]));
        lastId = textOf(rows.at(-1), 'id');
        if (rows.length < limit || waiting.length >= limit) return waiting.slice(0, limit);
      }
    },

    waitingPairingMail: async (uid) => {
      const location = await readRow(client, STATEMENTS.readNewestMail, { uid, kind: PAIRING_LOCATION_KIND });
      const [mailRegion = '', minute, id] = textOf(location, 'id').split(' ');
      if (id === undefined) return undefined;
      const partition = { region: mailRegion, minute: Number(minute) };
      // An id sorts right after its own prefix, apart from the 15 ids that differ only in the last digit.
      const rows = await client.read(STATEMENTS.mailsAfter, { ...partition, after: id.slice(0, -1), rows_max: 16 });
      return rows.map(queuedMail).find((mail) => mail.id === id && mail.sealed !== '');
    },

    failMail: async (mail, { failedAt, isLast }) => {
      if (isLast) await giveUp(mail, failedAt);
      else await recordFailure(mail, failedAt);
    },

    endMail: async (mail) => {
      pending.leave(mail);
      // A failure time of 0 clears any recorded failure.
      await Promise.all([clearContent(mail), recordFailure(mail, 0)]);
    },
  };
}

/**
 * Tracks the pending emails that this process queued in the current minute, oldest first. Counting the whole queue
 * would be too expensive.
 */
function createPendingTracker() {
  let currentMinute = 0;
  const pendingByKey = new Map<string, MailEntry>();
  const keyOf = ({ uid, kind }: MailEntry) => `${uid} ${kind}`;
  const untrack = (mail: MailEntry): void => {
    if (pendingByKey.get(keyOf(mail))?.id === mail.id) pendingByKey.delete(keyOf(mail));
  };
  return {
    leave: untrack,
    /** Starts tracking an email. @returns the email to drop, if the limit is exceeded. */
    take: ({ id, uid, kind, takenAt }: MailEntry, waitingMax: number): MailEntry | undefined => {
      const mail = { id, uid, kind, takenAt };
      if (minuteOf(mail) !== currentMinute) pendingByKey.clear();
      currentMinute = minuteOf(mail);
      pendingByKey.delete(keyOf(mail));
      const isFull = pendingByKey.size >= waitingMax;
      const dropped = isFull
        ? ([...pendingByKey.values()].find((other) => other.kind === SIGN_UP_MAIL_KIND) ?? mail)
        : undefined;
      pendingByKey.set(keyOf(mail), mail);
      if (dropped !== undefined) untrack(dropped);
      return dropped;
    },
  };
}
