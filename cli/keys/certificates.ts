/** Reads the validity periods of the certificates in an environment's secrets. */

import { X509Certificate } from 'node:crypto';
import { nodeSecretSchema } from '../../app/cassandra/node/configuration/node-secret.ts';
import { DAY_MS } from '../../app/platform/durations.ts';
import { logCertificateSchema } from '../../app/platform/log/log-certificate.ts';
import type { DeclaredSecret } from '../aws/secrets/declared-secrets.ts';
import type { SecretStore } from '../aws/secrets/secret-store.ts';

export interface CertificateValidity {
  /** The earliest `notBefore` of the secret's certificates, in epoch ms. */
  readonly since: number;
  /** The earliest `notAfter` of the secret's certificates, in epoch ms. */
  readonly until: number;
}

/**
 * Whether the secret holds TLS certificates for log shipping or for a Cassandra node (`ring-node`). They are valid for
 * two years.
 */
export function hasCertificates({ kind }: Pick<DeclaredSecret, 'kind'>): boolean {
  return kind === 'log-certificate' || kind === 'ring-node';
}

/** The secret must have a value. @throws Error that includes the secret's name but never its value. */
export async function readCertificateValidity(
  secret: DeclaredSecret,
  store: Pick<SecretStore, 'read'>,
): Promise<CertificateValidity> {
  const certificates = (await readCertificatePems(secret, store)).map((text) => new X509Certificate(text));
  return {
    since: Math.min(...certificates.map(({ validFromDate }) => validFromDate.getTime())),
    until: Math.min(...certificates.map(({ validToDate }) => validToDate.getTime())),
  };
}

async function readCertificatePems(
  secret: DeclaredSecret,
  store: Pick<SecretStore, 'read'>,
): Promise<readonly string[]> {
  if (secret.kind === 'log-certificate') return [(await store.read(secret, logCertificateSchema)).certificate];
  const { internode, clients } = await store.read(secret, nodeSecretSchema);
  return [internode.certificatePem, clients.certificatePem];
}

/** Returns the number of full days until the given time; negative if it has passed. */
export function daysUntil(timeMs: number, now: number): number {
  return Math.floor((timeMs - now) / DAY_MS);
}

/** Formats a time as `YYYY-MM-DD` in UTC. */
export function formatDate(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(0, 10);
}
