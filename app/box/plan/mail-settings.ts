/**
 * Builds the email settings of a box (the single-host deployment) for SES, an SMTP server or the development mail sink.
 */

import { isLoopback } from '../../platform/http/addresses.ts';
import { LOOPBACK } from '../network/listening.ts';
import type { BoxPorts } from '../network/ports.ts';
import type { BoxConfig } from '../options/config.ts';
import { optional } from '../options/optional.ts';

/** Whether email goes to the local mail sink instead of real recipients. */
export function hasMailSink(config: BoxConfig): boolean {
  return sendsMail(config) && config.BOX_SMTP === undefined && config.BOX_SES_REGION === undefined;
}

function sendsMail(config: BoxConfig): boolean {
  return config.BOX_MAIL !== false && config.BOX_ACCOUNTS === undefined;
}

/** The inbox shows every password reset link, so it listens only on loopback. */
export function mailSinkSettings(ports: BoxPorts) {
  return {
    MAIL_SINK_LISTEN_HOST: LOOPBACK,
    MAIL_SINK_HTTP_PORT: ports.mailHttp,
    MAIL_SINK_SMTP_PORT: ports.mailSmtp,
  };
}

export function mailTransportSettings(
  config: BoxConfig,
  ports: BoxPorts,
): Readonly<Record<string, string | number | boolean>> {
  const { BOX_SES_REGION: region, BOX_BOUNCE_QUEUE_URL: queueUrl, BOX_SMTP: smtp } = config;
  const { BOX_SMTP_LOGIN_FILE: loginFile } = config;
  if (!sendsMail(config)) return { DBWRITER_MAIL_TRANSPORT: 'none' };
  if (region !== undefined) {
    return {
      DBWRITER_MAIL_TRANSPORT: 'ses',
      DBWRITER_SES_REGION: region,
      ...optional('DBWRITER_SES_CONFIGURATION_SET', config.BOX_SES_CONFIGURATION_SET),
      ...optional('DBWRITER_BOUNCE_QUEUE_URL', queueUrl),
    };
  }
  const isTlsOptional = config.BOX_SMTP_TLS_OPTIONAL === true;
  // TLS is not required on loopback, where traffic cannot be intercepted.
  const needsProtection =
    (config.mode !== 'development' || loginFile !== undefined) && !isLoopback(smtp?.host ?? LOOPBACK);
  return {
    DBWRITER_MAIL_TRANSPORT: 'smtp',
    DBWRITER_SMTP_HOST: smtp?.host ?? LOOPBACK,
    DBWRITER_SMTP_PORT: smtp?.port ?? ports.mailSmtp,
    DBWRITER_SMTP_TLS: smtp?.tlsFirst === true || (needsProtection && !isTlsOptional),
    // A check would only reject self-signed relays: an attacker on the path can remove the offer of STARTTLS anyway.
    ...(isTlsOptional ? { DBWRITER_SMTP_TLS_VERIFY: false } : {}),
    ...(smtp?.tlsFirst === true ? { DBWRITER_SMTP_TLS_FIRST: true } : {}),
    ...optional('DBWRITER_SMTP_LOGIN_SECRET', loginFile && `file:${loginFile}`),
  };
}
