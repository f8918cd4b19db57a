/** Test child process that sends an email over TLS, as the dbwriter does, and prints the result. */

import { openMailer } from '../../../../app/mail/mailer.ts';
import { openSmtpTransport } from '../../../../app/mail/transport-smtp.ts';

const transport = openSmtpTransport({ host: '127.0.0.1', port: Number(process.env['MAIL_PORT']), tls: true });
const mailer = openMailer({ contentUrl: '', syncUrl: '', sender: 'a@a.example', transport });
const mail = { kind: 'password-changed', to: 'me@example.org', context: {} } as const;
const result = await mailer.send(mail, 'id').then(
  () => 'sent',
  (error: Error) => error.message,
);
process.stdout.write(result);
mailer.close();
