/** The mail sink's SMTP server. It accepts every message and relays none. */

import { randomUUID } from 'node:crypto';
import { simpleParser } from 'mailparser';
import { SMTPServer } from 'smtp-server';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import type { Mailboxes, SinkMail } from './mailboxes.ts';

const MESSAGE_BYTES_MAX = 1_048_576;
/** The maximum number of recipients per message. It is the lowest limit that SMTP allows. @see RFC 5321, 4.5.3.1.8 */
const RECIPIENTS_MAX = 100;
/**
 * The maximum number of connections. Each dbwriter (the service that sends email) keeps up to 5, and two regions can
 * have 100 dbwriters each.
 */
const CLIENTS_MAX = 1024;
const SOCKET_TIMEOUT_MS = 60_000;

export function createSmtpSink({ mailboxes, log }: { mailboxes: Mailboxes; log: Log }): SMTPServer {
  const server = new SMTPServer({
    authOptional: true,
    disabledCommands: ['AUTH', 'STARTTLS'],
    disableReverseLookup: true,
    size: MESSAGE_BYTES_MAX,
    maxClients: CLIENTS_MAX,
    socketTimeout: SOCKET_TIMEOUT_MS,
    logger: false,
    onRcptTo: (_address, { envelope }, callback) => {
      if (envelope.rcptTo.length < RECIPIENTS_MAX) callback();
      else callback(Object.assign(new Error(`more than ${RECIPIENTS_MAX} recipients`), { responseCode: 452 }));
    },
    onData: (stream, session, callback) => {
      readBounded(stream).then(
        (mail) => {
          if (mail === undefined) {
            callback(Object.assign(new Error('message too large'), { responseCode: 552 }));
            return;
          }
          const addresses = session.envelope.rcptTo.map(({ address }) => address);
          mailboxes.add(mail, [...new Set(addresses.map(localPart))]);
          callback();
        },
        (error: unknown) => {
          limitedLog(log).warn({ err: error }, 'failed to parse email');
          callback(new Error('message could not be read'));
        },
      );
    },
  });
  server.on('error', (error) => limitedLog(log).warn({ err: error }, 'SMTP connection error'));
  return server;
}

/**
 * Reads and parses a message. Excess bytes are discarded here, because the `size` option of smtp-server only sets a
 * flag.
 * @returns undefined if the message is too large
 */
async function readBounded(stream: AsyncIterable<Buffer>): Promise<SinkMail | undefined> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (bytes <= MESSAGE_BYTES_MAX) chunks.push(chunk);
  }
  return bytes > MESSAGE_BYTES_MAX ? undefined : readMail(Buffer.concat(chunks));
}

function localPart(address: string): string {
  return address.slice(0, Math.max(0, address.lastIndexOf('@')));
}

/** Parses a raw MIME message. */
export async function readMail(source: Parameters<typeof simpleParser>[0]): Promise<SinkMail> {
  const parsed = await simpleParser(source, { skipTextToHtml: true, skipHtmlToText: true });
  const headers = parsed.headerLines.map(({ key, line }): [string, string] => [
    key,
    unfold(line.slice(key.length + 1)),
  ]);
  const to = [parsed.to ?? []]
    .flat()
    .map(({ text }) => text ?? '')
    .join(', ');
  return {
    id: randomUUID(),
    receivedAt: Date.now(),
    to,
    subject: parsed.subject ?? '',
    text: parsed.text ?? '',
    html: parsed.html || '',
    headers: Object.fromEntries(headers),
  };
}

/**
 * Joins the lines of a folded header value with spaces. Headers are folded only at whitespace, so this never puts a
 * space inside a link.
 */
function unfold(value: string): string {
  return value.replace(/\r?\n[ \t]+/g, ' ').trim();
}
