/** Tests email rendering, the SMTP and SES transports, and bounce notifications. */

import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { SMTPServer } from 'smtp-server';
import type { Mail } from '../../../app/mail/mail.ts';
import { MailFailed, openMailer } from '../../../app/mail/mailer.ts';
import { renderMail } from '../../../app/mail/render.ts';
import { createMailboxes } from '../../../app/mail/sink/mailboxes.ts';
import { createSmtpSink } from '../../../app/mail/sink/smtp.ts';
import { mailLanguage } from '../../../app/mail/texts.ts';
import { openSesTransport } from '../../../app/mail/transport-ses.ts';
import { openSmtpTransport } from '../../../app/mail/transport-smtp.ts';
import { readQueue } from '../../../app/platform/queue-reader.ts';
import { readBounceMessage } from '../../../app/services/dbwriter/bounces.ts';
import { withFakeTimers } from '../../support/fake-timers.ts';
import { until } from '../../support/until.ts';

const SETTINGS = {
  contentUrl: 'https://accounts.example/pages',
  syncUrl: 'https://accounts.example/pages/connect',
  sender: 'no-reply@accounts.example',
};
const SILENT = pino({ level: 'silent' });
const CODE = 'c0'.repeat(16);
const UID = 'ab'.repeat(16);
const ID = '1d'.repeat(16);
const TOKEN = '70'.repeat(32);
const TO = 'André+tag@example.org';
const context = { service: 'sync', redirectTo: 'https://accounts.firefox.com/x?y=z&a=b', resume: 'r"<&' };

const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

const MAILS: readonly (readonly [Mail, string, string, string, Record<string, string>])[] = [
  [
    { kind: 'verify-email', to: TO, uid: UID, code: CODE, context },
    'Verify your Firefox Account',
    'Activate now',
    '/v1/verify_email',
    { 'X-Uid': UID, 'X-Verify-Code': CODE, 'X-Service-ID': 'sync' },
  ],
  [{ kind: 'email-verified', to: TO, context }, 'Firefox Account Verified', 'Connect a device', '/connect', {}],
  [
    { kind: 'reset-password', to: TO, token: TOKEN, code: CODE, context },
    'Reset your Firefox Account password',
    'Reset password',
    '/v1/complete_reset_password',
    { 'X-Recovery-Code': CODE },
  ],
  [
    { kind: 'password-reset', to: TO, context },
    'Your Firefox Account password has been reset',
    'Reset it again',
    '/reset_password',
    {},
  ],
  [
    { kind: 'password-changed', to: TO, context },
    'Your Firefox Account password has been changed',
    'Reset password',
    '/reset_password',
    {},
  ],
  [
    { kind: 'unlock-account', to: TO, uid: UID, code: CODE, context },
    'Re-verify your Firefox Account',
    'Unlock account',
    '/v1/complete_unlock_account',
    { 'X-Uid': UID, 'X-Unlock-Code': CODE },
  ],
];

describe.each(MAILS)('the $kind email', (mail, subject, action, path, headers) => {
  const rendered = renderMail(mail, { ...SETTINGS, id: ID });

  test('has its subject, its link in both parts and in a header, and its codes', () => {
    expect(rendered).toMatchObject({ from: SETTINGS.sender, to: TO, subject });
    expect(rendered.headers).toMatchObject({ ...headers, 'Content-Language': 'en' });
    const link = rendered.headers['X-Link'] ?? '';
    expect(new URL(link).pathname).toBe(`/pages${path}`);
    expect(rendered.text).toContain(link);
    expect(rendered.html).toContain(`href="${link.replaceAll('&', '&amp;')}"`);
    expect(rendered.html).toContain(action);
  });

  test("passes on the client's parameters and escapes markup", () => {
    const query = new URL(rendered.headers['X-Link'] ?? '').searchParams;
    if (path.startsWith('/v1/')) expect(Object.fromEntries(query)).toMatchObject(context);
    expect(rendered.html).not.toContain('r"<');
  });

  test('is in Portuguese if requested', () => {
    const portuguese = renderMail(
      { ...mail, context: { ...context, acceptLanguage: 'pt-BR,en;q=0.5' } },
      { ...SETTINGS, id: ID },
    );
    expect(portuguese.headers['Content-Language']).toBe('pt-BR');
    expect(portuguese.html).toContain('<html lang="pt-BR">');
    expect(portuguese.subject).not.toBe(subject);
    if (mail.kind === 'verify-email') expect(portuguese.html).toContain('Ativar agora');
  });
});

test.each([
  [undefined, 'en'],
  ['', 'en'],
  ['de', 'en'],
  ['pt', 'pt-BR'],
  ['pt-br', 'pt-BR'],
  ['pt-BR;q=0.5, en;q=0.9', 'en'],
  [';;q=x,,', 'en'],
] as const)('the language for %j is %s', (acceptLanguage, language) =>
  expect(mailLanguage(acceptLanguage)).toBe(language),
);

describe('SMTP', () => {
  const startSink = async () => {
    const mailboxes = createMailboxes(Date.now);
    const sink = createSmtpSink({ mailboxes, log: SILENT });
    await new Promise<void>((resolve) => void sink.listen(0, '127.0.0.1', resolve));
    closing.push(() => new Promise<void>((resolve) => sink.close(() => resolve())));
    return { mailboxes, port: (sink.server.address() as AddressInfo).port };
  };
  const mailerTo = (port: number) => {
    const mailer = openMailer({ ...SETTINGS, transport: openSmtpTransport({ host: '127.0.0.1', port, tls: false }) });
    closing.push(() => mailer.close());
    return mailer;
  };

  /** Starts a mail server that rejects all connections. */
  const startClosed = async () => {
    const server = new SMTPServer({
      disabledCommands: ['STARTTLS', 'AUTH'],
      onConnect: (_session, greet) => greet(Object.assign(new Error('closed'), { responseCode: 421 })),
    });
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    closing.push(() => new Promise<void>((resolve) => server.close(() => resolve())));
    return (server.server.address() as AddressInfo).port;
  };

  test('authenticates, and fails with a wrong password', async () => {
    const sent: string[] = [];
    const server = new SMTPServer({
      disabledCommands: ['STARTTLS'],
      allowInsecureAuth: true,
      onAuth: ({ username, password }, _session, done) =>
        done(password === 'right' ? null : new Error('no'), { user: username }),
      onData: (stream, { user }, done) => {
        sent.push(String(user));
        stream.on('end', done).resume();
      },
    });
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    closing.push(() => new Promise<void>((resolve) => server.close(() => resolve())));
    const { port } = server.server.address() as AddressInfo;
    const send = (password: string) => {
      const login = { username: 'accounts', password };
      const transport = openSmtpTransport({ host: '127.0.0.1', port, tls: false, login });
      const mailer = openMailer({ ...SETTINGS, transport });
      closing.push(() => mailer.close());
      return mailer.send({ kind: 'verify-email', to: TO, uid: UID, code: CODE, context }, ID);
    };
    await send('right');
    await expect(send('wrong')).rejects.toThrow(MailFailed);
    expect(sent).toEqual(['accounts']);
  });

  test('delivers the complete email to a case-insensitive mailbox', async () => {
    const { mailboxes, port } = await startSink();
    const reset = { kind: 'reset-password', to: 'Some.Body@Example.org', token: TOKEN, code: CODE, context } as const;
    await mailerTo(port).send(reset, ID);
    const [mail] = mailboxes.messages('some.body');
    const expected = renderMail(reset, { ...SETTINGS, id: ID });
    expect(mail?.headers['message-id']).toBe(`<${ID}@accounts.example>`);
    expect(mail?.headers['x-link']).toBe(expected.headers['X-Link']);
    expect(mail?.headers['x-recovery-code']).toBe(CODE);
    expect(/token=([A-Za-z0-9]+)/.exec(mail?.html ?? '')?.[1]).toBe(TOKEN);
    expect(mail?.text.trim()).toBe(expected.text.trim());
    mailboxes.clear('SOME.BODY');
    expect(mailboxes.messages('some.body')).toEqual([]);
  });

  test('prevents header injection through the address or service', async () => {
    const { mailboxes, port } = await startSink();
    const mailer = mailerTo(port);
    const verify = (to: string) =>
      mailer.send({ kind: 'verify-email', to, uid: UID, code: CODE, context: { service: 'x\r\nX-Evil: 1' } }, ID);
    for (const to of ['victim@example.org\r\nBcc: other@example.org', 'victim@example.org, other@example.org']) {
      await expect(verify(to)).rejects.toThrow(MailFailed);
    }
    await verify('victim@example.org');
    expect(mailboxes.recent(10)).toHaveLength(1);
    for (const mail of mailboxes.recent(10)) expect(mail.headers).not.toHaveProperty('x-evil');
  });

  test('classifies failures without including the address', async () => {
    const answers = [
      '550 5.1.1 <andre@example.org> nobody here',
      '451 4.7.1 andre@example.org: come again',
      '550 5.7.1 no',
    ];
    const server = new SMTPServer({
      disabledCommands: ['STARTTLS', 'AUTH'],
      onRcptTo: (_address, _session, done) => {
        const [responseCode, ...words] = (answers.shift() ?? '').split(' ');
        done(Object.assign(new Error(words.join(' ')), { responseCode: Number(responseCode) }));
      },
    });
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    closing.push(() => new Promise<void>((resolve) => server.close(() => resolve())));
    const { port } = server.server.address() as AddressInfo;
    const mailer = mailerTo(port);
    const failureBy = (by: typeof mailer) =>
      by
        .send({ kind: 'email-verified', to: 'andre@example.org', context: {} }, ID)
        .catch((thrown: MailFailed) => thrown);
    const failures = [await failureBy(mailer), await failureBy(mailer), await failureBy(mailer)];
    failures.push(await failureBy(mailerTo(await startClosed())));
    expect(failures.map((failure) => failure?.fault)).toEqual(['address', 'mail', 'mail', 'server']);
    for (const failure of failures) {
      expect(failure).toBeInstanceOf(MailFailed);
      expect(String(failure)).not.toContain('example.org');
    }
  });

  test('the sink keeps only the newest emails', () => {
    const mailboxes = createMailboxes(Date.now);
    for (let index = 0; index < 150; index += 1) {
      mailboxes.add({ id: `${index}`, receivedAt: Date.now(), to: '', subject: '', text: '', html: '', headers: {} }, [
        'box',
      ]);
    }
    expect(mailboxes.messages('box').map(({ id }) => id)).toEqual(
      Array.from({ length: 100 }, (_, index) => `${index + 50}`),
    );
  });
});

/** Starts an AWS stub that responds by target or path. If the callback returns undefined, the request hangs. */
async function startAws(
  answer: (target: string, body: string) => { status?: number; body: unknown } | undefined,
): Promise<string> {
  const server = createServer((request, response) => {
    let text = '';
    request.on('data', (chunk) => {
      text += chunk;
    });
    request.on('end', () => {
      const answered = answer(String(request.headers['x-amz-target'] ?? request.url), text);
      if (answered === undefined) return;
      const { status = 200, body } = answered;
      response.writeHead(status, { 'content-type': 'application/x-amz-json-1.0' }).end(JSON.stringify(body));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closing.push(() => {
    server.closeAllConnections();
    server.close();
  });
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('SES sends the email as rendered', async () => {
  let sent = '';
  process.env['AWS_ENDPOINT_URL_SESV2'] = await startAws((_target, body) => {
    sent = Buffer.from(JSON.parse(body).Content.Raw.Data, 'base64').toString();
    return { body: { MessageId: 'x' } };
  });
  const mailer = openMailer({ ...SETTINGS, transport: await openSesTransport({ region: 'us-east-1' }) });
  await mailer.send({ kind: 'verify-email', to: 'somebody@example.org', uid: UID, code: CODE, context: {} }, ID);
  expect(sent).toContain(`X-Verify-Code: ${CODE}`);
  expect(sent).toContain('Subject: Verify your Firefox Account');
  mailer.close();
});

test('SES uses a configuration set only if one is configured', async () => {
  const named: unknown[] = [];
  process.env['AWS_ENDPOINT_URL_SESV2'] = await startAws((_target, body) => {
    named.push(JSON.parse(body).ConfigurationSetName);
    return { body: { MessageId: 'x' } };
  });
  const mail = renderMail({ kind: 'email-verified', to: TO, context: {} }, { ...SETTINGS, id: ID });
  for (const configurationSet of ['prod', undefined]) {
    const transport = await openSesTransport({ region: 'us-east-1', configurationSet });
    await transport.send(mail, new AbortController().signal);
    transport.close();
  }
  expect(named).toEqual(['prod', undefined]);
});

test('SES retries a hung request and aborts at the deadline', async () => {
  let requests = 0;
  const timeIsUp = new AbortController();
  const firstArrived = Promise.withResolvers<void>();
  const answers = [undefined, { body: { MessageId: 'x' } }];
  process.env['AWS_ENDPOINT_URL_SESV2'] = await startAws(() => {
    requests += 1;
    firstArrived.resolve();
    if (requests === 3) timeIsUp.abort();
    return answers.shift();
  });
  const mail = renderMail({ kind: 'email-verified', to: TO, context: {} }, { ...SETTINGS, id: ID });
  const impatient = await openSesTransport({ region: 'us-east-1', attemptTimeoutMs: 5000 });
  await withFakeTimers(async (advance) => {
    const sending = impatient.send(mail, new AbortController().signal);
    await firstArrived.promise;
    await advance(5000);
    // The SDK's backoff before its retry.
    await advance(1000);
    await sending;
  });
  expect(requests).toBe(2);
  const transport = await openSesTransport({ region: 'us-east-1' });
  await expect(transport.send(mail, timeIsUp.signal)).rejects.toMatchObject({ fault: 'server' });
  expect(requests).toBe(3);
  for (const { close } of [impatient, transport]) close();
});

describe('a bounce notification', () => {
  const bounce = (bounceType: string, emailAddress: string) => ({
    notificationType: 'Bounce',
    bounce: { bounceType, bouncedRecipients: [{ emailAddress }] },
  });
  const complaint = {
    notificationType: 'Complaint',
    complaint: { complainedRecipients: [{ emailAddress: 'c@example.org' }] },
  };
  const bySns = (notification: object) =>
    JSON.stringify({ Type: 'Notification', Message: JSON.stringify(notification) });

  test('is parsed with or without an SNS envelope', () => {
    expect(readBounceMessage(bySns(bounce('Permanent', 'a@example.org')))).toEqual([
      { kind: 'bounce', email: 'a@example.org' },
    ]);
    expect(readBounceMessage(JSON.stringify(complaint))).toEqual([{ kind: 'complaint', email: 'c@example.org' }]);
    expect(readBounceMessage(bySns(bounce('Transient', 'a@example.org')))).toEqual([]);
  });

  test('is parsed from a configuration set event', () => {
    const { bounce: permanent } = bounce('Permanent', 'a@example.org');
    const { complaint: complained } = complaint;
    const mail = { messageId: '1', tags: { 'ses:configuration-set': ['prod'] } };
    expect(readBounceMessage(bySns({ eventType: 'Bounce', bounce: permanent, mail }))).toEqual([
      { kind: 'bounce', email: 'a@example.org' },
    ]);
    expect(readBounceMessage(bySns({ eventType: 'Complaint', complaint: complained, mail }))).toEqual([
      { kind: 'complaint', email: 'c@example.org' },
    ]);
  });

  test('is not recognized in other messages', () => {
    for (const body of [
      '',
      '{',
      '{}',
      'null',
      '{"Message":"x"}',
      '{"notificationType":"Delivery"}',
      '{"eventType":"Send"}',
    ])
      expect(readBounceMessage(body)).toBeUndefined();
  });

  test('is deleted once handled, redelivered after a failure, and dropped if invalid', async () => {
    const queue = new Map([
      ['1', bySns(bounce('Permanent', 'a@example.org'))],
      ['2', 'poison'],
      ['3', bySns(complaint)],
    ]);
    const url = await startAws((target, body) => {
      if (target.endsWith('DeleteMessage')) queue.delete(JSON.parse(body).ReceiptHandle);
      const Messages = [...queue].map(([id, Body]) => ({
        MessageId: id,
        ReceiptHandle: id,
        Body,
        MD5OfBody: createHash('md5').update(Body).digest('hex'),
      }));
      return { body: target.endsWith('ReceiveMessage') ? { Messages } : {} };
    });
    process.env['AWS_ENDPOINT_URL_SQS'] = url;
    const handled: string[] = [];
    let failures = 1;
    const { promise, resolve } = Promise.withResolvers<void>();
    const polling = await readQueue({
      queueUrl: `${url}/queue`,
      region: 'us-east-1',
      log: SILENT,
      retryMs: 10,
      onMessage: async (body) => {
        for (const { kind, email } of readBounceMessage(body) ?? []) {
          if (kind === 'complaint' && failures > 0) {
            failures -= 1;
            throw new Error('the store is gone');
          }
          handled.push(email);
          if (kind === 'complaint') resolve();
        }
      },
    });
    await promise;
    await until('an empty queue', () => queue.size === 0);
    await polling.stop();
    expect(handled).toEqual(['a@example.org', 'c@example.org']);
    expect(queue.size).toBe(0);
  });
});

test('a notice says so if its change was not confirmed', () => {
  const mail = { kind: 'password-changed', to: TO, context: {} } as const;
  const options = { ...SETTINGS, id: ID };
  expect(renderMail(mail, options).text).not.toContain('may not have taken effect');
  expect(renderMail({ ...mail, isUnconfirmed: true }, options).text).toContain('may not have taken effect');
});
