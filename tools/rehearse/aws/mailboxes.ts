/**
 * Captures the email that a rehearsal (the local emulation of AWS) sends through SES, and serves it in an HTTP inbox.
 */

import { createHash } from 'node:crypto';
import { createHttpSink, SINK_STYLE } from '../../../app/mail/sink/http.ts';
import { createMailboxes } from '../../../app/mail/sink/mailboxes.ts';
import { readMail } from '../../../app/mail/sink/smtp.ts';
import { createLogger } from '../../../app/platform/log/log.ts';
import { asArray, asObject, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { INTERNET } from '../types.ts';
import type { Operations } from './api-proxy.ts';

const HTTP_PORT = 80;

export interface MailboxServer {
  /**
   * The SES handler. It stores a copy of each email and returns undefined, so that the call is also forwarded to moto
   * (the AWS API mock). Moto accepts or rejects the sender.
   */
  readonly operations: Operations;
  close(): Promise<void>;
}

/**
 * Starts the inbox. The IP address `INTERNET.mailboxes` must already be assigned in this process's network namespace.
 */
export async function openMailboxes(): Promise<MailboxServer> {
  const mailboxes = createMailboxes(Date.now);
  const log = createLogger({ service: 'mailboxes', level: 'warn' });
  const styleHash = createHash('sha256').update(SINK_STYLE).digest('base64');
  const http = createHttpSink({ mailboxes, log, styleHash });
  await http.listen({ host: INTERNET.mailboxes, port: HTTP_PORT });
  return {
    operations: {
      'ses:SendEmail': async ({ parameters }) => {
        const { Content: content, Destination: destination } = parameters as Record<string, TemplateValue>;
        const { Data: data } = asObject(asObject(content)['Raw']);
        if (typeof data !== 'string') return undefined;
        const mail = await readMail(Buffer.from(data, 'base64'));
        const envelopeRecipients = Object.values(asObject(destination)).flatMap(asArray).map(String);
        const recipients = envelopeRecipients.length > 0 ? envelopeRecipients : mail.to.split(', ');
        mailboxes.add(mail, [...new Set(recipients.map(localPart))]);
        return undefined;
      },
    },
    close: () => http.close(),
  };
}

function localPart(emailAddress: string): string {
  return emailAddress.slice(0, Math.max(0, emailAddress.lastIndexOf('@')));
}
