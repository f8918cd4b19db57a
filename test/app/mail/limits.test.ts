/** The bounds on the lines and links of a mail, and on what the mail sink stores. */

import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { describe, expect, test } from '@jest/globals';
import { createTransport } from 'nodemailer';
import { pino } from 'pino';
import type { MailContext } from '../../../app/mail/mail.ts';
import { toNodemailerMessage } from '../../../app/mail/mailer.ts';
import { renderMail } from '../../../app/mail/render.ts';
import { createMailboxes } from '../../../app/mail/sink/mailboxes.ts';
import { createSmtpSink } from '../../../app/mail/sink/smtp.ts';

const SETTINGS = {
  contentUrl: 'https://accounts.example',
  syncUrl: 'https://accounts.example/connect',
  sender: 'no-reply@accounts.example',
  id: '1d'.repeat(16),
};
const REQUIRED = ['token', 'code', 'email'];
const SHORT_URL = 'https://accounts.example/x';

const render = (context: MailContext, to = 'ana@example.org') =>
  renderMail({ kind: 'reset-password', to, token: '70'.repeat(32), code: 'c0'.repeat(16), context }, SETTINGS);
const parametersOf = (link = '') => [...new URL(link).searchParams.keys()];

describe('a link', () => {
  test.each([
    ['short values', { resume: 'r', redirectTo: SHORT_URL }, ['redirectTo', 'resume'], ['redirectTo', 'resume']],
    ['a long resume', { resume: 'r'.repeat(2048), redirectTo: SHORT_URL }, ['redirectTo', 'resume'], ['redirectTo']],
    ['a resume that grows when encoded', { resume: '€'.repeat(2048) }, [], []],
    ['a redirectTo that grows when encoded', { redirectTo: SHORT_URL + '€'.repeat(486) }, [], []],
  ])('with %s keeps the parameters that fit', (_name, context, inBody, inHeader) => {
    const { text, headers } = render(context);
    expect(parametersOf(/^https:.*$/m.exec(text)?.[0])).toEqual([...REQUIRED, ...inBody]);
    expect(parametersOf(headers['X-Link'])).toEqual([...REQUIRED, ...inHeader]);
  });

  test('is only in the body if the address alone makes it too long for a header', () => {
    const { text, headers } = render({}, `${'€'.repeat(243)}@example.org`);
    expect(parametersOf(/^https:.*$/m.exec(text)?.[0])).toEqual(REQUIRED);
    expect(Object.keys(headers)).toEqual(['Content-Language', 'X-Recovery-Code']);
  });
});

test.each([
  ['ana@example.org', 'r'.repeat(780)],
  ['ana@example.org', 'r'.repeat(2048)],
  [`${'€'.repeat(243)}@example.org`, '€'.repeat(2048)],
])('no line of a mail on the wire has more than 998 bytes (%#)', async (to, resume) => {
  const transport = createTransport({ streamTransport: true, buffer: true });
  const { message } = await transport.sendMail(toNodemailerMessage(render({ resume, service: 's'.repeat(16) }, to)));
  const lengths = String(message)
    .split(/\r?\n/)
    .map((line) => Buffer.byteLength(line));
  expect(Math.max(...lengths)).toBeLessThanOrEqual(998);
});

describe('the sink', () => {
  test('rejects a message of more than 1 MiB, and the 101st recipient', async () => {
    const mailboxes = createMailboxes(() => 0);
    const server = createSmtpSink({ mailboxes, log: pino({ level: 'silent' }) });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const transport = createTransport({ host: '127.0.0.1', port: (server.server.address() as AddressInfo).port });
    const to = Array.from({ length: 101 }, (_, index) => `user${index}@example.org`);
    try {
      const large = transport.sendMail({ from: SETTINGS.sender, to: 'ana@example.org', text: 'x'.repeat(2 ** 21) });
      await expect(large).rejects.toMatchObject({ responseCode: 552 });
      const { rejected } = await transport.sendMail({ from: SETTINGS.sender, to, text: 'x' });
      expect(rejected).toEqual(['user100@example.org']);
      expect(mailboxes.recent(10)).toHaveLength(1);
    } finally {
      await new Promise<void>((resolve) => server.close(resolve));
    }
  });

  test('accepts the 120 connections of 24 dbwriters', async () => {
    const server = createSmtpSink({ mailboxes: createMailboxes(() => 0), log: pino({ level: 'silent' }) });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.server.address() as AddressInfo;
    const sockets = Array.from({ length: 120 }, () => connect(port, '127.0.0.1'));
    try {
      const codes = await Promise.all(sockets.map(async (one) => String((await once(one, 'data'))[0]).slice(0, 3)));
      expect([...new Set(codes)]).toEqual(['220']);
    } finally {
      for (const socket of sockets) socket.destroy();
      await new Promise<void>((resolve) => server.close(resolve));
    }
  });

  test('drops the oldest messages beyond 32 Mi characters, also one that only another mailbox still has', () => {
    const mailboxes = createMailboxes(() => 0);
    const mail = { receivedAt: 0, to: '', subject: '', text: 'x'.repeat(2 ** 20), html: '', headers: {} };
    mailboxes.add({ ...mail, id: 'shared' }, ['__proto__', 'constructor']);
    mailboxes.clear('__proto__');
    expect(mailboxes.messages('constructor')).toHaveLength(1);
    for (let index = 0; index < 40; index += 1) mailboxes.add({ ...mail, id: String(index) }, ['ana']);
    expect([mailboxes.messages('ana').length, mailboxes.messages('constructor').length]).toEqual([32, 0]);
  });
});
