/**
 * The email queue in a SQL store: one row per account and kind, deleted once the email is sent. `sealed` is the
 * encrypted content, and is empty if the email will not be retried.
 */

import { type MailEntry, type MailStore, minuteOf, PAIRING_MAIL_KIND, SIGN_UP_MAIL_KIND } from '../mail-ports.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { createTransactionRunner, withStoreErrors } from './unavailable.ts';

export function createMailOperations({ connection }: SqlStoreContext): MailStore {
  const { database } = connection;
  const { inTransaction } = createTransactionRunner(connection);
  /** Matches this email, but not a newer one that has replaced it. */
  const exactKey = ({ uid, kind, id }: MailEntry) => ({ uid, kind, id });
  return {
    addMail: (mail, { waitingMax }) =>
      inTransaction(async (transaction) => {
        const { uid, kind, ...values } = mail;
        const row = { ...values, minute: minuteOf(mail), failedAt: null };
        await transaction
          .insertInto('mails')
          .values({ uid, kind, ...row })
          .onConflict((conflict) => conflict.columns(['uid', 'kind']).doUpdateSet(row))
          .execute();
        const pendingSince = (minute: number) =>
          transaction
            .selectFrom('mails')
            .select(['id', 'uid', 'kind', 'takenAt', 'minute'])
            .where('minute', '>=', minute)
            .where('sealed', '!=', '')
            .limit(1);
        // Find the first email beyond the queue limit. Count from the newest, so that the query need not scan dropped
        // emails, which are older than the pending ones.
        const firstOverLimit = await pendingSince(0).orderBy('minute', 'desc').offset(waitingMax).executeTakeFirst();
        if (firstOverLimit === undefined) return undefined;
        // Without the lock, concurrent callers would drop the same email, and the queue would keep growing.
        await connection.lock(transaction, ['mails']);
        const oldestSignUpMail = await pendingSince(firstOverLimit.minute)
          .where('kind', '=', SIGN_UP_MAIL_KIND)
          .where('id', '!=', mail.id)
          .orderBy('minute')
          .orderBy('takenAt')
          .executeTakeFirst();
        const dropped = oldestSignUpMail ?? mail;
        await transaction
          .updateTable('mails')
          .set({ failedAt: mail.takenAt, sealed: '' })
          .where((stored) => stored.and(exactKey(dropped)))
          .execute();
        return dropped;
      }),

    waitingMails: (minute, { after, limit }) =>
      withStoreErrors(() =>
        database
          .selectFrom('mails')
          .select(['id', 'uid', 'kind', 'sealed', 'takenAt'])
          .where('minute', '=', minute)
          .where('id', '>', after)
          .where('sealed', '!=', '')
          .orderBy('id')
          .limit(limit)
          .execute(),
      ),

    waitingPairingMail: (uid) =>
      withStoreErrors(() =>
        database
          .selectFrom('mails')
          .select(['id', 'uid', 'kind', 'sealed', 'takenAt'])
          .where('uid', '=', uid)
          .where('kind', '=', PAIRING_MAIL_KIND)
          .where('sealed', '!=', '')
          .executeTakeFirst(),
      ),

    failMail: (mail, { failedAt, isLast }) =>
      withStoreErrors(async () => {
        await database
          .updateTable('mails')
          .set(isLast ? { failedAt, sealed: '' } : { failedAt })
          .where((row) => row.and(exactKey(mail)))
          .execute();
      }),

    endMail: (mail) =>
      withStoreErrors(async () => {
        await database
          .deleteFrom('mails')
          .where((row) => row.and(exactKey(mail)))
          .execute();
      }),
  };
}
