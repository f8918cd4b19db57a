/** Starts the mail sink, which captures all email in environments that must not send any. */

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { listeningPort } from '../../platform/http/http-server.ts';
import type { RunningService, ServiceContext } from '../../platform/process/lifecycle.ts';
import { readMailSinkConfig } from './config.ts';
import { createHttpSink, SINK_STYLE } from './http.ts';
import { createMailboxes } from './mailboxes.ts';
import { createSmtpSink } from './smtp.ts';

export async function startMailSink({ log, environment }: ServiceContext): Promise<RunningService> {
  const config = readMailSinkConfig(environment);
  const mailboxes = createMailboxes(Date.now);
  const smtp = createSmtpSink({ mailboxes, log });
  const http = createHttpSink({
    mailboxes,
    log,
    styleHash: createHash('sha256').update(SINK_STYLE).digest('base64'),
  });
  smtp.listen(config.MAIL_SINK_SMTP_PORT, config.MAIL_SINK_LISTEN_HOST);
  await once(smtp.server, 'listening');
  await http.listen({ host: config.MAIL_SINK_LISTEN_HOST, port: config.MAIL_SINK_HTTP_PORT });
  const address = smtp.server.address();
  const smtpPort = typeof address === 'object' && address !== null ? address.port : 0;
  log.info({ httpPort: listeningPort(http), smtpPort }, 'listening');
  return {
    ports: { http: listeningPort(http), smtp: smtpPort },
    stop: async () => {
      await Promise.all([http.drainAndClose(), new Promise<void>((resolve) => smtp.close(() => resolve()))]);
    },
  };
}
