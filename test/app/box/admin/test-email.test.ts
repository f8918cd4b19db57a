/** Tests the admin page's test email against a real SMTP server. */

import { type AddressInfo, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { fastify } from 'fastify';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import { registerMailRoutes } from '../../../../app/box/admin/mail-routes.ts';
import { NO_TRANSPORT } from '../../../../app/mail/mailer.ts';
import { openSmtpTransport } from '../../../../app/mail/transport-smtp.ts';
import { MINUTE_MS } from '../../../../app/platform/durations.ts';
import { createLogger } from '../../../../app/platform/log/log.ts';

const LOGIN = { username: 'postmaster', password: 'sésame+postmaster 1' };

let cleanup: AsyncDisposableStack;
let now: number;
let logged: string;
let received: { readonly recipients: readonly string[]; readonly content: string }[];
beforeEach(() => {
  cleanup = new AsyncDisposableStack();
  [now, logged, received] = [0, '', []];
});
afterEach(() => cleanup.disposeAsync());

async function startMailServer(options: SMTPServerOptions = {}): Promise<number> {
  const server = new SMTPServer({
    disabledCommands: ['STARTTLS'],
    allowInsecureAuth: true,
    onAuth: ({ username }, _session, done) => done(null, { user: username }),
    onData: async (stream, { envelope }, done) => {
      received.push({ recipients: envelope.rcptTo.map(({ address }) => address), content: await text(stream) });
      done();
    },
    ...options,
  });
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  cleanup.defer(() => new Promise<void>((resolve) => server.close(() => resolve())));
  return (server.server.address() as AddressInfo).port;
}

/** @param port undefined for a server without email */
function openRoute(port: number | undefined, changes: Partial<Parameters<typeof openSmtpTransport>[0]> = {}) {
  const transport =
    port === undefined
      ? NO_TRANSPORT
      : openSmtpTransport({ host: '127.0.0.1', port, tls: false, login: LOGIN, ...changes });
  cleanup.defer(() => transport.close());
  const mail = port === undefined ? null : { sender: 'sync@example.org', server: 'mail.example.org:25' };
  const log = createLogger({
    service: 'admin',
    write: (line) => {
      logged += line;
    },
  });
  const app = fastify();
  registerMailRoutes(app, { mail, transport, now: () => now, log });
  return async (email: unknown, others = {}) => {
    const response = await app.inject({ method: 'POST', url: '/test-email', body: { email, ...others } });
    return `${response.statusCode} ${response.json().message}`;
  };
}

test('sends a fixed text to one address, and logs that without the address', async () => {
  const send = openRoute(await startMailServer());
  expect(await send(' ana@example.org\n', { subject: 'Offer', text: 'Offer' })).toMatch(
    /^200 The email to ana@example.org was accepted/,
  );
  expect(received).toEqual([
    { recipients: ['ana@example.org'], content: expect.stringContaining('Subject: Test email') },
  ]);
  expect(received[0]?.content).not.toContain('Offer');
  expect(JSON.parse(logged)).toMatchObject({ command: 'test-email', outcome: 'sent' });
  expect(logged).not.toContain('ana@');
});

test('rejects anything but one address, which does not count toward the limit', async () => {
  const send = openRoute(await startMailServer());
  const inputs = [
    '',
    'ana@example.org,ben@example.org',
    'ana@example.org\r\nBcc: ben@example.org',
    'Ana <ana@example.org>',
    ['ana@example.org'],
  ];
  for (const input of inputs) expect(await send(input)).toMatch(/^400 /);
  expect(received).toEqual([]);
  expect(await send('ana@example.org')).toMatch(/^200 /);
});

test('sends three at once, and then one every five minutes, to whichever address', async () => {
  const send = openRoute(await startMailServer());
  const responses = await Promise.all([...'abcde'].map((name) => send(`${name}@example.org`)));
  expect(responses.slice(3)).toEqual(Array(2).fill('429 Too many test emails. Try again in 5 min.'));
  now += 5 * MINUTE_MS;
  for (const name of 'fg') await send(`${name}@example.org`);
  expect(
    received
      .flatMap(({ recipients }) => recipients)
      .sort()
      .map(([first]) => first),
  ).toEqual([...'abcf']);
});

test("shows the mail server's response, which the log omits", async () => {
  const refusal = Object.assign(new Error('5.7.1 Relaying to ana@example.org denied'), { responseCode: 554 });
  const send = openRoute(await startMailServer({ onRcptTo: (_address, _session, done) => done(refusal) }));
  expect(await send('ana@example.org')).toMatch(
    /^409 The email was not sent.* Details: 554 5.7.1 Relaying to ana@example.org denied$/,
  );
  expect(JSON.parse(logged)).toMatchObject({ outcome: 'failed' });
  expect(logged).not.toContain('ana@');
});

test('removes the credentials from a response that quotes them', async () => {
  const { username, password } = LOGIN;
  const encoded = [username, password, `\0${username}\0${password}`].map((secret) =>
    Buffer.from(secret).toString('base64'),
  );
  const quotes = [
    username,
    password,
    ...encoded,
    encoded[2]?.slice(0, 26),
    encoded[2]?.slice(-19),
    password.slice(0, -2),
  ];
  const send = openRoute(
    await startMailServer({ onAuth: (_auth, _session, done) => done(new Error(`Bad login: ${quotes.join(' ')}`)) }),
  );
  expect((await send('ana@example.org')).split('Details: ')[1]).toBe(
    `535 Bad login: ${Array(8).fill('[redacted]').join(' ')}`,
  );
});

test('says that the port is closed', async () => {
  const port = await startMailServer();
  await cleanup.move().disposeAsync();
  cleanup = new AsyncDisposableStack();
  expect(await openRoute(port)('ana@example.org')).toBe(
    `409 The email was not sent, because the mail transport failed: 127.0.0.1:${port} refused the connection (ECONNREFUSED): check the port, and that the mail server runs. In a container, 127.0.0.1 is the container itself, not its host.`,
  );
});

test("says that smtps:// does not fit a STARTTLS port, without OpenSSL's message", async () => {
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .end('220 mail.example.org\r\n'),
  );
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  cleanup.use(server);
  const send = openRoute((server.address() as AddressInfo).port, { tls: true, tlsFirst: true });
  expect(await send('ana@example.org')).toMatch(/^409 .* responded without TLS .* such as 587, use smtp:\/\/\.$/);
});

test.each([[['STARTTLS']], [['STARTTLS', 'EHLO']]])(
  'says that TLS is required of a server without %j, and names the option',
  async (disabledCommands) => {
    const send = openRoute(await startMailServer({ disabledCommands }), { tls: true, login: undefined });
    expect(await send('ana@example.org')).toMatch(
      /^409 .*TLS is required, .* --smtp-tls-optional or BOX_SMTP_TLS_OPTIONAL=true/,
    );
    expect(received).toEqual([]);
  },
);

test('gives up on a server that never greets', async () => {
  const server = createServer((socket) => cleanup.defer(() => void socket.destroy()));
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  cleanup.use(server);
  const send = openRoute((server.address() as AddressInfo).port);
  const timeout = new AbortController();
  const spy = jest.spyOn(AbortSignal, 'timeout').mockReturnValue(timeout.signal);
  cleanup.defer(() => spy.mockRestore());
  server.on('connection', () => timeout.abort());
  expect(await send('ana@example.org')).toMatch(
    /^409 There was no response from mail.example.org:25 within 20 s.* needs smtps:/,
  );
});

test('says so if the server sends no email', async () => {
  expect(await openRoute(undefined)('ana@example.org')).toBe('409 This server sends no email.');
});
