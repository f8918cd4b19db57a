/**
 * The dependencies and helpers shared by all commands of the dbwriter, the only service that writes to the account
 * store.
 */

import type { RequestContext } from '../../../dbwriter-protocol/values.ts';
import type { RandomBytes, SealingKeyring } from '../../../domain/accounts/sealing.ts';
import type { Mail, NoticeKind, Pairings } from '../../../mail/mail.ts';
import type { Log } from '../../../platform/log/log.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { AccountStore } from '../../../storage/ports.ts';
import type { AccountRecord } from '../../../storage/records.ts';
import type { SyncData } from '../assignments/sync-data.ts';
import type { Limits } from '../limits/limits.ts';
import type { MailOwner, PostMail } from '../mails/queue.ts';

export interface CommandContext {
  readonly store: AccountStore;
  readonly keyring: SealingKeyring;
  readonly limits: Limits;
  readonly postMail: PostMail;
  /** The addresses and domains that may sign up. Undefined if sign-up is open. */
  readonly signUpAllowlist?: readonly string[] | undefined;
  /** Undefined unless the built-in Sync storage service is in use. */
  readonly syncData?: SyncData | undefined;
  /** The public URL of the accounts API. The MAC of each client request covers this URL's host and port. */
  readonly publicUrl: string;
  /** Enables test-only features: pre-verified accounts, backdated sessions, the lock command and verifier version 0. */
  readonly development: boolean;
  readonly sessionIdleMs: number;
  readonly now: () => number;
  readonly random: RandomBytes;
  readonly log: Log;
}

/** Thrown for input that is forbidden in this environment. The response is a 400, because a retry cannot succeed. */
export class CommandRefused extends Error {
  override readonly name = 'CommandRefused';
  readonly statusCode = 400;
}

/** Queues an email. @returns false if that fails. The change that triggered the email is not rolled back. */
export async function tryQueueEmail({ postMail, log }: CommandContext, mail: Mail, owner: MailOwner): Promise<boolean> {
  try {
    await postMail(mail, owner);
    return true;
  } catch (error) {
    log.error({ err: error, mail: mail.kind }, 'failed to queue email');
    return false;
  }
}

/** Emails a security notice. An unverified address gets none, because it may not belong to the user. */
export async function sendNotice(
  context: CommandContext,
  account: AccountRecord,
  notice: { kind: NoticeKind; detail?: string; pairings?: Pairings },
): Promise<void> {
  const mail = { ...notice, to: account.email, context: { acceptLanguage: account.locale ?? undefined } };
  if (account.verified) await tryQueueEmail(context, mail, { account });
}

export interface Notices<Outcome> {
  readonly account: AccountRecord;
  readonly kinds: readonly (NoticeKind | 'password-changed' | 'password-reset')[];
  /** The outcome which means that the write was applied. */
  readonly sendOn: Outcome;
  /** Chooses the language. @default the account's locale */
  readonly request?: RequestContext;
}

/**
 * Awaits a write, and emails its security notices to a verified address. If the store cannot tell whether the write was
 * applied, the notices are sent and say so, because a retry might find nothing left to change and send none.
 */
export async function withNotices<Outcome>(
  context: CommandContext,
  { account, kinds, sendOn, request }: Notices<NoInfer<Outcome>>,
  write: Promise<Outcome>,
): Promise<Outcome> {
  const acceptLanguage = request?.acceptLanguage ?? account.locale ?? undefined;
  const send = async (flags: Pick<Mail, 'isUnconfirmed'>) => {
    for (const kind of account.verified ? kinds : [])
      await tryQueueEmail(context, { kind, to: account.email, context: { acceptLanguage }, ...flags }, { account });
  };
  const outcome = await write.catch(async (error: unknown) => {
    if (error instanceof StoreUnavailable && error.outcomeUnknown) await send({ isUnconfirmed: true });
    throw error;
  });
  if (outcome === sendOn) await send({});
  return outcome;
}
