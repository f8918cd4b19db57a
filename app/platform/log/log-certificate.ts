/** Schema of the secret that holds the mutual TLS credentials of a log agent or log router. */

import * as z from 'zod';

const PEM_CHARACTERS_MAX = 16_384;
const pem = z.string().max(PEM_CHARACTERS_MAX).startsWith('-----BEGIN ');

export const logCertificateSchema = z.strictObject({
  /** The CA certificate for verifying the peer. Contains two certificates during a CA rotation. */
  authority: pem,
  certificate: pem,
  privateKey: pem,
});
export type LogCertificate = z.infer<typeof logCertificateSchema>;
