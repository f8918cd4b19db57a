/**
 * Limits each kind of email to three per recipient in 15 minutes. An email acquires one of three allowances before it
 * is sent and holds it for 15 minutes afterwards. A failed send releases the allowance, and an email that finds none
 * free stays queued. API requests only check for a free allowance, so a request that sends nothing does not use the
 * recipient's quota.
 * One allowance is tied to the account's generation. When all three are taken, the mailbox therefore contains a working
 * link, even if an attacker has replaced the unverified account or changed its password.
 */

import { normalizeEmail } from '../../../domain/accounts/email-address.ts';
import type { Mail } from '../../../mail/mail.ts';
import type { LimitRecord } from '../../../storage/records.ts';
import type { Counters } from './counters.ts';

/** Much longer than a send can take, so an allowance cannot expire mid-send. */
const HELD_MS = 15 * 60_000;

export interface LimitedMail extends Pick<Mail, 'to' | 'kind'> {
  readonly generation: number;
}

export interface MailAllowance {
  /** Call once, after the send attempt succeeds or fails. */
  release(result: { readonly hasLeft: boolean }): Promise<void>;
}

export function createMailAllowances({ counters, now }: { readonly counters: Counters; readonly now: () => number }) {
  const keysOf = ({ to, kind, generation }: LimitedMail) =>
    [`generation ${generation}`, '1', '2'].map((name) =>
      counters.keyOf('mail-allowance', normalizeEmail(to), kind, name),
    );
  return {
    /** Returns the allowance that expires first, or undefined if one is free now. */
    look: async (mail: LimitedMail): Promise<LimitRecord | undefined> => {
      const allowances = await Promise.all(keysOf(mail).map(counters.read));
      return allowances.reduce((one, other) => ((one?.expiresAt ?? 0) <= (other?.expiresAt ?? 0) ? one : other));
    },

    /** Returns undefined if no allowance is free. */
    take: async (mail: LimitedMail): Promise<MailAllowance | undefined> => {
      for (const key of keysOf(mail)) {
        const taken = heldFrom(now());
        if ((await counters.change(key, (other) => other ?? taken)) !== taken) continue;
        const giveBack = (record: LimitRecord | undefined) =>
          record?.windowStartedAt === taken.windowStartedAt ? undefined : record;
        return {
          release: async ({ hasLeft }) => {
            await counters.change(key, hasLeft ? () => heldFrom(now()) : giveBack);
          },
        };
      }
      return undefined;
    },
  };
}

function heldFrom(now: number): LimitRecord {
  const until = now + HELD_MS;
  return { hits: 1, windowStartedAt: now, blockedUntil: until, expiresAt: until };
}
