/**
 * Issues the codes for a change of email address. A user gets two by email: one shows that the new mailbox is theirs,
 * and the other keeps a stolen password from moving the account. An operator's single code replaces both.
 */

import type { CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { newEmailCode, newPendingEmail } from '../../../domain/accounts/email-change.ts';
import { openSecurity, type Security } from '../../../domain/accounts/security.ts';
import { maySignUp } from '../../../domain/accounts/sign-up-policy.ts';
import { findAccountByAddress } from '../../../storage/account-lookup.ts';
import { type AccountKey, OPERATOR, type Requester } from '../../../storage/ports.ts';
import { type AccountRecord, FORCED_RESET_SALT, type SealedAccountRecord } from '../../../storage/records.ts';
import type { CommandContext } from './context.ts';
import { tryQueueAsAddressed } from './emails.ts';
import { raiseGenerationAfterRestore } from './operator-actions.ts';
import { changeSetting, updateOwnSecurity, updateSecurity } from './security-record.ts';

interface Authorized {
  readonly outcome: 'authorized';
  readonly account: AccountRecord;
  readonly security: Security;
}

export async function sendEmailCodes(
  context: CommandContext,
  { email, ...signed }: CommandInput<'sendEmailCodes'>,
): Promise<CommandOutcome<'sendEmailCodes'>> {
  const { store, limits, random, now } = context;
  const { request } = signed;
  if (!(await store.canChangeEmail())) return { outcome: 'not-supported' };
  const auth = await changeSetting<Authorized>(
    context,
    { command: 'sendEmailCodes', ...signed },
    (security, { account }) => ({
      result: { outcome: 'authorized', account, security },
    }),
  );
  if (auth.outcome !== 'authorized') return auth;
  const { account, security } = auth;
  if (!maySignUp(email, context.signUpAllowlist)) return { outcome: 'sign-up-closed' };
  if ((await findAddressHolder(context, { account, email, request })) === 'taken') return { outcome: 'email-taken' };

  const { generation } = account;
  const mailContext = { acceptLanguage: request.acceptLanguage ?? undefined };
  const mailbox = security.mailbox ?? account.email;
  const mails = [
    { kind: 'approve-new-email', to: mailbox, code: newEmailCode(random), newEmail: email, context: mailContext },
    { kind: 'verify-new-email', to: email, code: newEmailCode(random), context: mailContext },
  ] as const;
  // New codes void the earlier ones, so they are refused unless their emails can leave now.
  const delays = await Promise.all(mails.map(({ to, kind }) => limits.mailDelay({ to, kind, generation })));
  const retryAfterSeconds = Math.max(...delays);
  if (retryAfterSeconds > 0) return { outcome: 'too-many-guesses', retryAfterSeconds };

  const pending = newPendingEmail('user', { email, codes: mails.map(({ code }) => code), generation, now: now() });
  const stored = await updateOwnSecurity(context, { account, request }, ({ pendingEmails }) => ({
    change: { pendingEmails: { ...pendingEmails, user: pending } },
    result: { outcome: 'stored' } as const,
  }));
  if (stored.outcome !== 'stored') return stored;
  const { expiresAt } = pending;
  for (const mail of mails)
    if (!(await tryQueueAsAddressed(context, mail, { account, goodUntil: expiresAt })))
      return { outcome: 'mail-unavailable' };
  return { outcome: 'sent', expiresAt };
}

/** Ignores the sign-up policy, as an invitation does. */
export async function issueOperatorEmailCode(context: CommandContext, found: SealedAccountRecord, email: string) {
  const { store, keyring, random, now } = context;
  if (!(await store.canChangeEmail())) return { outcome: 'not-supported' } as const;
  if (openSecurity(found, keyring).suspendedAt !== undefined) return { outcome: 'locked' } as const;
  if (!found.verified || found.authSalt === FORCED_RESET_SALT) return { outcome: 'not-active' } as const;
  const holder = await findAddressHolder(context, { account: found, email, request: OPERATOR });
  if (holder === 'taken') return { outcome: 'address-taken' } as const;
  // Otherwise the user's next sign-in would raise the generation, and void the code.
  await raiseGenerationAfterRestore(context, found);
  const code = newEmailCode(random);
  const result = await updateSecurity(context, { account: found, request: OPERATOR }, (security, { generation }) => {
    const pending = newPendingEmail('operator', { email, codes: [code], generation, now: now() });
    return {
      change: { pendingEmails: { ...security.pendingEmails, operator: pending } },
      result: { outcome: 'code', uid: found.uid, code, expiresAt: pending.expiresAt },
    };
  });
  return typeof result === 'string' ? { outcome: result } : result;
}

interface WantedAddress {
  readonly account: AccountKey;
  readonly email: string;
  readonly request: Requester;
}

/**
 * Finds the account that has the address and can give it up: the same account, or one that a sign-up would replace.
 * @returns undefined if the address is free
 */
export async function findAddressHolder(
  { store, keyring }: CommandContext,
  { account, email, request }: WantedAddress,
): Promise<AccountRecord | 'taken' | undefined> {
  const holder = await findAccountByAddress(store, email, request);
  if (holder === undefined || holder.uid === account.uid) return holder;
  if (holder.verified) return 'taken';
  const sealed = await store.confirmedAccount(holder, request);
  return sealed !== undefined && openSecurity(sealed, keyring).suspendedAt !== undefined ? 'taken' : holder;
}
