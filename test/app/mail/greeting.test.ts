/** The name that the service sends in EHLO. */

import type { AddressInfo } from 'node:net';
import { expect, test } from '@jest/globals';
import { SMTPServer } from 'smtp-server';
import type { RenderedMail } from '../../../app/mail/render.ts';
import { openSmtpTransport } from '../../../app/mail/transport-smtp.ts';

const MAIL = { from: 'a@example.org', to: 'b@example.org', subject: 'Hi', text: 'Hi', headers: {} } as RenderedMail;

test.each([
  ['https://sync.example.org:8443/path', 'sync.example.org'],
  ['https://bücher.example', 'xn--bcher-kva.example'],
  ['https://192.0.2.1', '[192.0.2.1]'],
  ['https://[2001:db8::1]', '[ipv6:2001:db8::1]'],
])('a service at %s greets as %s', async (publicUrl, name) => {
  const names: string[] = [];
  const server = new SMTPServer({
    disabledCommands: ['AUTH', 'STARTTLS'],
    disableReverseLookup: true,
    onData: (stream, { hostNameAppearsAs }, done) => {
      names.push(hostNameAppearsAs);
      stream.resume().on('end', done);
    },
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.server.address() as AddressInfo;
  const transport = openSmtpTransport({ host: '127.0.0.1', port, tls: false, publicUrl });
  await transport.send(MAIL, new AbortController().signal);
  transport.close();
  await new Promise<void>((resolve) => server.close(resolve));
  expect(names).toEqual([name]);
});
