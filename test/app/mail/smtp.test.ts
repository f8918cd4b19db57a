/** Tests the SMTP transport and the email sink. */

import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import { SMTPServer } from 'smtp-server';
import { MailFailed, openMailer } from '../../../app/mail/mailer.ts';
import { renderMail } from '../../../app/mail/render.ts';
import { createMailboxes } from '../../../app/mail/sink/mailboxes.ts';
import { createSmtpSink } from '../../../app/mail/sink/smtp.ts';
import { openSmtpTransport } from '../../../app/mail/transport-smtp.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { CODE, context, ID, SETTINGS, TO, TOKEN, UID } from './fixture.ts';

const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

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

  test.each([
    [
      'optional TLS sends plaintext without STARTTLS',
      ['STARTTLS'],
      { tls: false, verifiesCertificate: false },
      [false],
    ],
    ['optional TLS accepts an untrusted certificate', [], { tls: false, verifiesCertificate: false }, [true]],
    ['optional TLS can verify the certificate', [], { tls: false, verifiesCertificate: true }, []],
    ['required TLS always verifies the certificate', [], { tls: true, verifiesCertificate: false }, []],
  ])('%s', async (_name, disabledCommands, options, expected) => {
    const encrypted: boolean[] = [];
    // The server warns about its default certificate, which is self-signed.
    jest.spyOn(console, 'error').mockImplementation(() => undefined);
    closing.push(() => jest.restoreAllMocks());
    const server = new SMTPServer({
      disabledCommands: ['AUTH', ...disabledCommands],
      onData: (stream, { secure }, done) => {
        encrypted.push(secure);
        stream.on('end', done).resume();
      },
    }).on('error', () => undefined);
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    closing.push(() => new Promise<void>((resolve) => server.close(() => resolve())));
    const { port } = server.server.address() as AddressInfo;
    const mailer = openMailer({ ...SETTINGS, transport: openSmtpTransport({ host: '127.0.0.1', port, ...options }) });
    closing.push(() => mailer.close());
    await mailer
      .send({ kind: 'email-verified', to: TO, context: {} }, ID)
      .catch(({ message }: MailFailed) => expect(message).toContain('the certificate of'));
    expect(encrypted).toEqual(expected);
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

  test.each(['.ana@example.org', 'ana＠x@example.org'])('blames the address %s, not the server', async (to) => {
    const mailer = mailerTo((await startSink()).port);
    await expect(mailer.send({ kind: 'email-verified', to, context }, ID)).rejects.toMatchObject({ fault: 'address' });
  });

  test('names a malformed sender as the cause', async () => {
    const transport = openSmtpTransport({ host: '127.0.0.1', port: (await startSink()).port, tls: false });
    const mailer = openMailer({ ...SETTINGS, sender: 'no-reply@example..org', transport });
    closing.push(() => mailer.close());
    await expect(mailer.send({ kind: 'email-verified', to: TO, context }, ID)).rejects.toMatchObject({
      fault: 'server',
      message: expect.stringContaining('the configured sender is not a valid address'),
    });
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
