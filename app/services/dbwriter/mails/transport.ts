/** Opens the mail transport that the dbwriter's settings name. The admin page sends its test email the same way. */

import { type MailTransport, NO_TRANSPORT } from '../../../mail/mailer.ts';
import { smtpLogin } from '../../../mail/smtp-login.ts';
import { openSesTransport } from '../../../mail/transport-ses.ts';
import { openSmtpTransport } from '../../../mail/transport-smtp.ts';
import { readJsonSecret } from '../../../platform/settings/secrets.ts';
import type { DbwriterConfig } from '../config.ts';

export async function openTransport(config: DbwriterConfig): Promise<MailTransport> {
  if (config.DBWRITER_MAIL_TRANSPORT === 'none') return NO_TRANSPORT;
  const { DBWRITER_SMTP_HOST: host, DBWRITER_SMTP_PORT: port, DBWRITER_SMTP_TLS: tls = false } = config;
  const { DBWRITER_SMTP_LOGIN_SECRET: secret, DBWRITER_SMTP_TLS_FIRST: tlsFirst = false } = config;
  const login = secret === undefined ? undefined : await readJsonSecret(secret, smtpLogin);
  if (config.DBWRITER_MAIL_TRANSPORT === 'smtp' && host !== undefined && port !== undefined)
    return openSmtpTransport({
      host,
      port,
      tls,
      tlsFirst,
      verifiesCertificate: config.DBWRITER_SMTP_TLS_VERIFY,
      login,
      publicUrl: config.DBWRITER_PUBLIC_URL,
    });
  const { DBWRITER_SES_REGION: region } = config;
  if (region === undefined) throw new RangeError('unreachable: the config schema requires SMTP or SES settings');
  return openSesTransport({ region, configurationSet: config.DBWRITER_SES_CONFIGURATION_SET });
}
