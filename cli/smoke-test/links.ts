/** Gets and opens the existing user's password reset links, without setting a password. */

import { checkLinkPage } from '../../app/probe/checks/browser.ts';
import { CheckError } from '../../app/probe/checks/checklist.ts';
import { clientOf } from '../../app/probe/checks/tokens.ts';
import type { SmokeTarget } from './access.ts';
import { invite, secretsOf } from './account.ts';

/** A link that is about to expire could do so between two requests, each of which may take 30 s. */
const EXPIRY_MARGIN_MS = 120_000;

/** The pages that other emails link to, by their URL relative to a reset link. Only the mailbox gets those links. */
const EMAILED_PAGES = {
  verify_email: 'verify',
  complete_unlock_account: 'unlock',
  '../reset_password': 'forgot',
  '../': 'account',
} as const;

export interface HeldLink {
  readonly url: string;
  /** By this host's clock. */
  readonly expiresAt: number;
}

export async function createResetLink({ operator, email }: SmokeTarget): Promise<string> {
  const result = await operator.operatorResetLink({ account: email });
  if (result.outcome !== 'link') throw new Error(`cannot get a reset link for ${email} (${result.outcome})`);
  return result.link;
}

/** The address of the account that has the held link. */
export function invitedAddress({ email }: Pick<SmokeTarget, 'email'>): string {
  return email.replace('@', '-invited@');
}

/** Holds the link that invites a second account, because each new link of the user revokes their earlier one. */
export async function holdResetLink(target: SmokeTarget): Promise<HeldLink> {
  const { link: url } = await invite({ ...target, email: invitedAddress(target) });
  const { ttl } = await clientOf(target).forgotStatus(secretsOf(url).token);
  return { url, expiresAt: Date.now() + ttl * 1000 };
}

export async function checkEmailedPages(target: SmokeTarget, resetLink: string): Promise<void> {
  for (const [path, page] of Object.entries(EMAILED_PAGES))
    await checkLinkPage(target, new URL(path, resetLink).href, page);
}

/** @returns a token for a password reset */
export async function openNewLink(target: SmokeTarget, url: string): Promise<string> {
  await checkLinkPage(target, url, 'reset');
  const { token, code } = secretsOf(url);
  return clientOf(target).verifyForgotCode(token, code);
}

/** Loads the link's page, and checks its token. This writes nothing. @returns how often its code can still be sent */
export async function openHeldLink(target: SmokeTarget, link: HeldLink): Promise<number> {
  await checkLinkPage(target, link.url, 'reset');
  if (Date.now() > link.expiresAt - EXPIRY_MARGIN_MS)
    throw new CheckError('skipped', 'the link has expired, so only its page was loaded');
  return (await clientOf(target).forgotStatus(secretsOf(link.url).token)).tries;
}

/** Spends one of the link's three tries. */
export async function sendHeldCode(target: SmokeTarget, link: HeldLink): Promise<void> {
  const { token, code } = secretsOf(link.url);
  await clientOf(target).startReset(token, code, { keep: true });
}
