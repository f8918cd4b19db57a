/** The admin page's test email. It bypasses the dbwriter's queue, so that the operator sees the result, and is never retried. */

import { randomBytes } from 'node:crypto';
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { MailFailed, type MailTransport } from '../../mail/mailer.ts';
import { renderTestMail } from '../../mail/render.ts';
import { createRateLimit } from '../../platform/concurrency/rate-limit.ts';
import type { Log } from '../../platform/log/log.ts';
import type { DbwriterConfig } from '../../services/dbwriter/config.ts';
import type { ActionResult, MailStatus } from './api.ts';
import { AdminError, checkEmailAddress, logChange, parseInput } from './requests.ts';

/** For all sessions together: three at once, and then one every five minutes. A stolen token must not send spam. */
const RATE_LIMIT = { burst: 3, perMinute: 0.2, keysMax: 1 };
/** Below the page's own timeout. */
const SEND_TIMEOUT_MS = 20_000;
const DETAIL_CHARACTERS_MAX = 500;

const testBody = z.object({ email: z.string().trim() });

interface MailRouteOptions {
  /** Null if the server sends no email. */
  readonly mail: MailStatus | null;
  readonly transport: MailTransport;
  readonly now: () => number;
  readonly log: Log;
}

/** @param inboxUrl the development mail sink's page, if email goes there */
export function describeMail(config: DbwriterConfig, inboxUrl: string | undefined): MailStatus | null {
  const { DBWRITER_MAIL_TRANSPORT: transport, DBWRITER_MAIL_SENDER: sender } = config;
  if (transport === 'none') return null;
  if (inboxUrl !== undefined) return { sender, server: `the development inbox at ${inboxUrl}` };
  if (transport === 'ses') return { sender, server: `Amazon SES in ${config.DBWRITER_SES_REGION}` };
  return { sender, server: `${config.DBWRITER_SMTP_HOST}:${config.DBWRITER_SMTP_PORT}` };
}

export function registerMailRoutes(api: FastifyInstance, { mail, transport, now, log }: MailRouteOptions): void {
  const rateLimit = createRateLimit({ ...RATE_LIMIT, now });

  api.post('/test-email', async (request): Promise<ActionResult> => {
    if (mail === null) throw new AdminError(409, 'This server sends no email.');
    const { email } = parseInput(testBody, request.body);
    checkEmailAddress(email);
    const waitSeconds = rateLimit.take('');
    if (waitSeconds > 0)
      throw new AdminError(429, `Too many test emails. Try again in ${Math.ceil(waitSeconds / 60)} min.`);
    await logChange(log, { request, command: 'test-email' }, () => send(email, mail, transport));
    return { message: `The email to ${email} was accepted by ${mail.server}. Check that it arrives, and not as spam.` };
  });
}

async function send(email: string, { sender, server }: MailStatus, transport: MailTransport) {
  const message = renderTestMail(email, { id: randomBytes(16).toString('hex'), sender });
  const signal = AbortSignal.timeout(SEND_TIMEOUT_MS);
  try {
    await transport.send(message, signal);
    return { outcome: 'sent' };
  } catch (error) {
    // Not a 5xx status, whose body a proxy may replace.
    if (signal.aborted)
      throw new AdminError(
        409,
        `There was no response from ${server} within ${SEND_TIMEOUT_MS / 1000} s. Check its name, its port and the firewall. A port for implicit TLS other than 465 needs smtps://.`,
      );
    if (!(error instanceof MailFailed)) throw error;
    const detail = error.detail === undefined ? '' : ` Details: ${error.detail.slice(0, DETAIL_CHARACTERS_MAX)}`;
    throw new AdminError(409, `The email was not sent, because ${error.message}.${detail}`);
  }
}
