/** Helpers that change the email address of a user of an in-process accounts service. */

import { randomUUID } from 'node:crypto';
import type { AccountsClient } from '../../app/client/client.ts';
import { createOperatorCommands } from '../../app/services/dbwriter/operator/commands.ts';
import type { AccountsService } from './accounts-service.ts';
import { clientOf } from './secured-user.ts';
import { PUBLIC_URL } from './store-fixture.ts';

export const saltedClientOf = (service: AccountsService, onResponse?: () => void) =>
  clientOf(service, onResponse, { isSalted: true });

/** Waits for the emails that are being sent. @returns all that were sent */
export async function sentMails({ fixture }: AccountsService) {
  await fixture.queue.stop();
  return fixture.mails;
}

/** The code in the latest email. */
export async function lastCode(service: AccountsService): Promise<string> {
  const mail = (await sentMails(service)).at(-1);
  return mail !== undefined && 'code' in mail ? mail.code : '';
}

export const unusedAddress = () => `${randomUUID()}@example.net`;

export function operatorOf({ fixture }: AccountsService) {
  return createOperatorCommands(fixture.context, { contentUrl: PUBLIC_URL, sweep: async () => {} });
}

/** Returns the codes of the latest request: the present mailbox's, then the new one's. */
async function lastEmailCodes(service: AccountsService): Promise<[string, string]> {
  const mails = await sentMails(service);
  const approval = mails.findLast((mail) => mail.kind === 'approve-new-email');
  const verification = mails.findLast((mail) => mail.kind === 'verify-new-email');
  return [approval?.code ?? '', verification?.code ?? ''];
}

interface Owner {
  readonly client: AccountsClient;
  readonly email: string;
  readonly password?: string;
  /** A session that signed in recently. */
  readonly owner: string;
}

/** Requests the emailed codes. @returns the parameters of `changeEmail` */
export async function requestChange(service: AccountsService, user: Owner, newEmail = unusedAddress()) {
  const { client, email, password = 'first', owner: sessionToken } = user;
  await client.sendEmailCodes(sessionToken, newEmail);
  return { email, password, sessionToken, newEmail, codes: await lastEmailCodes(service) };
}

/** @returns the new address */
export async function changeAddress(service: AccountsService, user: Owner, newEmail?: string): Promise<string> {
  const change = await requestChange(service, user, newEmail);
  await user.client.changeEmail(change);
  return change.newEmail;
}
