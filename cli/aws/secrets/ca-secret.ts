/** The schema of a certificate authority (CA) secret, and the trust bundle derived from it. */

import { X509Certificate } from 'node:crypto';
import * as z from 'zod';
import { certifiedKeySchema } from '../../../app/platform/certificates/certificates.ts';
import type { DeclaredSecret } from './declared-secrets.ts';

/** The current CA and, during a rotation, the next or previous CA. */
export const caSecretSchema = z.strictObject({
  ...certifiedKeySchema.shape,
  /** The next CA, which is trusted but issues no certificates yet. */
  next: certifiedKeySchema.optional(),
  /** The previous CA's certificate. Certificates that it issued may still be in use. */
  previousPem: certifiedKeySchema.shape.certificatePem.optional(),
});
export type CaSecret = z.infer<typeof caSecretSchema>;

/** Returns the PEM trust bundle: one certificate, or two during a rotation, oldest first. */
export function trustedPem({ certificatePem, next, previousPem }: CaSecret): string {
  return [previousPem, certificatePem, next?.certificatePem].filter((pem) => pem !== undefined).join('\n');
}

/** Returns the current CA's expiry time, in epoch ms. */
export function caExpiresAt({ certificatePem }: CaSecret): number {
  return new X509Certificate(certificatePem).validToDate.getTime();
}

export function isCaSecret({ kind }: Pick<DeclaredSecret, 'kind'>): boolean {
  return kind === 'ring-authority' || kind === 'log-authority';
}
