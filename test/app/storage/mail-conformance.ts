/** Conformance suite for the email queue. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { MINUTE_MS } from '../../../app/platform/durations.ts';
import { type MailStore, minuteOf, type QueuedMail } from '../../../app/storage/mail-ports.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import { CREATED_AT, freshRecords, hexOf } from './records.ts';
import type { OpenedStore } from './store-conformance.ts';

const MANY = { waitingMax: 1000 };

export function describeMailOperations(name: string, open: () => Promise<OpenedStore>): void {
  describe(`${name}: email queue`, () => {
    let opened: OpenedStore;
    let store: AccountStore;
    beforeEach(async () => {
      freshRecords();
      opened = await open();
      ({ store } = opened);
    });
    afterEach(() => opened.close());

    const mailOf = (number: number, changes: Partial<QueuedMail> = {}): QueuedMail => ({
      id: hexOf(0xe0, number, 16),
      uid: hexOf(0xa0, number, 16),
      kind: 'verify-email',
      sealed: `a.${number}`,
      takenAt: CREATED_AT,
      ...changes,
    });
    const waiting = (mail: QueuedMail, { after = '', limit = 100 } = {}) =>
      store.waitingMails(minuteOf(mail), { after, limit });
    const add = async (mail: QueuedMail) => {
      expect(await store.addMail(mail, MANY)).toBeUndefined();
      return mail;
    };

    test('lists an email under its enqueue minute until it is sent', async () => {
      const mail = await add(mailOf(1));
      const later = await add(mailOf(2, { takenAt: CREATED_AT + MINUTE_MS }));
      expect(await waiting(mail)).toEqual([mail]);
      await store.endMail(mail);
      await store.endMail(mail);
      expect(await waiting(mail)).toEqual([]);
      expect(await waiting(later)).toEqual([later]);
    });

    test("finds an account's newest pairing notice until it is sent or given up", async () => {
      const { uid } = await add(mailOf(1));
      expect(await store.waitingPairingMail(uid)).toBeUndefined();
      await add(mailOf(2, { uid, kind: 'pairing' }));
      const newest = await add(mailOf(3, { uid, kind: 'pairing', takenAt: CREATED_AT + 9 * MINUTE_MS }));
      const other = await add(mailOf(4, { kind: 'pairing' }));
      await store.failMail(newest, { failedAt: newest.takenAt, isLast: false });
      expect(await store.waitingPairingMail(uid)).toEqual(newest);
      await store.endMail(newest);
      expect(await store.waitingPairingMail(uid)).toBeUndefined();
      await store.failMail(other, { failedAt: CREATED_AT, isLast: true });
      expect(await store.waitingPairingMail(other.uid)).toBeUndefined();
    });

    test("pages through a minute's emails, skipping sent ones", async () => {
      const all: QueuedMail[] = [];
      for (let number = 1; number <= 9; number += 1) all.push(await add(mailOf(number)));
      for (const mail of all.slice(1, 6)) await store.endMail(mail);
      const left = all.filter((_mail, index) => index === 0 || index > 5);
      expect(await waiting(mailOf(1), { limit: 2 })).toEqual(left.slice(0, 2));
      expect(await waiting(mailOf(1), { after: mailOf(1).id, limit: 2 })).toEqual(left.slice(1, 3));
      expect(await waiting(mailOf(1), { after: all.at(-1)?.id ?? '' })).toEqual([]);
    });

    test('keeps only the newest email per account and kind, unaffected by the results of older ones', async () => {
      const old = await add(mailOf(1));
      const other = await add(mailOf(1, { id: hexOf(0xe0, 3, 16), kind: 'password-changed' }));
      const newest = await add(mailOf(1, { id: hexOf(0xe0, 2, 16), sealed: 'a.02' }));
      await store.failMail(old, { failedAt: CREATED_AT + 1, isLast: true });
      await store.endMail(old);
      expect(await waiting(old)).toEqual([newest, other]);
      expect(await store.mailFailedAt(newest)).toBeUndefined();
    });

    test('reports the last failure until the email is sent or replaced', async () => {
      const mail = await add(mailOf(1));
      expect(await store.mailFailedAt(mail)).toBeUndefined();
      for (const failedAt of [CREATED_AT + 1, CREATED_AT + 2]) await store.failMail(mail, { failedAt, isLast: false });
      expect(await store.mailFailedAt(mail)).toBe(CREATED_AT + 2);
      expect(await waiting(mail)).toEqual([mail]);
      await store.endMail(mail);
      expect(await store.mailFailedAt(mail)).toBeUndefined();
      const next = await add(mailOf(1, { id: hexOf(0xe0, 2, 16) }));
      await store.failMail(next, { failedAt: CREATED_AT + 3, isLast: true });
      expect(await store.mailFailedAt(next)).toBe(CREATED_AT + 3);
      expect(await waiting(next)).toEqual([]);
      await add(mailOf(1, { id: hexOf(0xe0, 3, 16) }));
      expect(await store.mailFailedAt(next)).toBeUndefined();
    });

    describe('in a full queue', () => {
      const full: Parameters<MailStore['addMail']>[1] = { waitingMax: 3 };
      const mailAt = (number: number, kind: string, changes: Partial<QueuedMail> = {}) =>
        mailOf(number, { kind, takenAt: CREATED_AT + number, ...changes });

      test('drops the oldest sign-up confirmation and marks it as failed', async () => {
        const reset = mailAt(1, 'reset-password');
        const oldest = mailAt(2, 'verify-email');
        const other = mailAt(3, 'verify-email');
        for (const mail of [reset, oldest, other]) expect(await store.addMail(mail, full)).toBeUndefined();
        const next = mailAt(4, 'reset-password');
        const last = mailAt(5, 'verify-email');
        expect(await store.addMail(next, full)).toMatchObject({ id: oldest.id, uid: oldest.uid });
        expect(await waiting(reset)).toEqual([reset, other, next]);
        expect(await store.mailFailedAt(oldest)).toBe(next.takenAt);
        expect(await store.addMail(last, full)).toMatchObject({ id: other.id });
        expect(await waiting(reset)).toEqual([reset, next, last]);
      });

      test('drops the new email if no confirmation is queued, and marks it as failed until it is sent', async () => {
        const resets = [1, 2, 3].map((number) => mailAt(number, 'reset-password'));
        for (const mail of resets) await store.addMail(mail, full);
        const next = mailAt(4, 'verify-email');
        expect(await store.addMail(next, full)).toMatchObject({ id: next.id });
        expect(await waiting(next)).toEqual(resets);
        expect(await store.mailFailedAt(next)).toBe(next.takenAt);
        await store.endMail(next);
        expect(await store.mailFailedAt(next)).toBeUndefined();
      });

      test('reuses the slot of a replaced or sent email', async () => {
        const resets = [1, 2, 3].map((number) => mailAt(number, 'reset-password'));
        for (const mail of resets) await store.addMail(mail, full);
        const newest = mailAt(1, 'reset-password', { id: hexOf(0xe0, 4, 16), takenAt: CREATED_AT + 4 });
        expect(await store.addMail(newest, full)).toBeUndefined();
        expect(await waiting(newest)).toEqual([...resets.slice(1), newest]);
        await store.endMail(newest);
        expect(await store.addMail(mailAt(5, 'reset-password'), full)).toBeUndefined();
      });
    });
  });
}
