/**
 * Limits each kind of email to three per recipient in 15 minutes.
 *
 * Each recipient and kind has three slots (`MailAllowance`). An email takes a slot before it is sent and holds the slot
 * for 15 minutes afterwards. A failed send releases the slot. If no slot is free, the email stays queued. API requests
 * only check for a free slot, so a request that sends nothing does not use the recipient's quota.
 *
 * An attacker could use up the slots and then invalidate the emailed links, by replacing an unverified account or
 * changing its password. Both actions increase the account's generation number. The key of the first slot includes that
 * number, so each such action also provides a free slot for an email with a valid link.
 */

import { normalizeEmail } from '../../../domain/accounts/email-address.ts';
import type { Mail } from '../../../mail/mail.ts';
import type { LimitRecord } from '../../../storage/records.ts';
import type { Counters } from './counters.ts';

/** How long a slot is held. This is much longer than a send can take, so a slot cannot expire mid-send. */
const SLOT_HOLD_MS = 15 * 60_000;

export interface LimitedMail extends Pick<Mail, 'to'> {
  /** The kind under which the email is queued. */
  readonly kind: string;
  readonly generation: number;
}

export interface MailAllowance {
  /** Call once after the send attempt. The slot stays held if the email was sent, and is freed otherwise. */
  release(result: { readonly wasSent: boolean }): Promise<void>;
}

export function createMailAllowances({ counters, now }: { readonly counters: Counters; readonly now: () => number }) {
  const slotKeys = ({ to, kind, generation }: LimitedMail) =>
    [`generation ${generation}`, '1', '2'].map((name) =>
      counters.keyOf('mail-allowance', normalizeEmail(to), kind, name),
    );
  return {
    /**
     * Checks the slots without taking one. Returns undefined if a slot is free, and otherwise the slot that expires
     * first.
     */
    look: async (mail: LimitedMail): Promise<LimitRecord | undefined> => {
      const slots = await Promise.all(slotKeys(mail).map(counters.read));
      return slots.reduce((earliest, slot) => ((earliest?.expiresAt ?? 0) <= (slot?.expiresAt ?? 0) ? earliest : slot));
    },

    /** Takes a free slot. Returns undefined if all slots are held. */
    take: async (mail: LimitedMail): Promise<MailAllowance | undefined> => {
      for (const key of slotKeys(mail)) {
        const reservation = newReservation(now());
        if ((await counters.change(key, (existing) => existing ?? reservation)) !== reservation) continue;
        const clearIfUnchanged = (record: LimitRecord | undefined) =>
          record?.windowStartedAt === reservation.windowStartedAt ? undefined : record;
        return {
          release: async ({ wasSent }) => {
            await counters.change(key, wasSent ? () => newReservation(now()) : clearIfUnchanged);
          },
        };
      }
      return undefined;
    },
  };
}

function newReservation(now: number): LimitRecord {
  const until = now + SLOT_HOLD_MS;
  return { hits: 1, windowStartedAt: now, blockedUntil: until, expiresAt: until };
}
