/** Loads a log router's TLS certificate, and reloads it periodically so that renewal needs no restart. */

import type { Server } from 'node:tls';
import type { Log } from '../../platform/log/log.ts';
import { type LogCertificate, logCertificateSchema } from '../../platform/log/log-certificate.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';

/** @throws SecretUnavailable */
export function readRouterCertificate(reference: string): Promise<LogCertificate> {
  return readJsonSecret(reference, logCertificateSchema);
}

export function toTlsOptions({ authority, certificate, privateKey }: LogCertificate) {
  return { ca: authority, cert: certificate, key: privateKey, minVersion: 'TLSv1.2' as const };
}

/**
 * Polls the secret and applies a renewed certificate to new connections. Open connections are unaffected.
 * @returns a function that stops polling
 */
export function watchCertificate(
  server: Server,
  options: {
    readonly first: LogCertificate;
    readonly reference: string;
    readonly intervalMs: number;
    readonly log: Log;
  },
): () => void {
  const { reference, intervalMs, log } = options;
  let current = options.first;
  const reload = async () => {
    try {
      const latest = await readRouterCertificate(reference);
      if (JSON.stringify(latest) === JSON.stringify(current)) return;
      server.setSecureContext(toTlsOptions(latest));
      current = latest;
      log.info('the certificate was renewed');
    } catch (error) {
      log.error({ err: error }, 'cannot reload the certificate: keeping the current one');
    }
  };
  const timer = setInterval(reload, intervalMs);
  return () => clearInterval(timer);
}
