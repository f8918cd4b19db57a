/** Explains problems with the CA file in `NODE_EXTRA_CA_CERTS`. Node ignores a file without a PEM certificate silently. */

import { getCACertificates } from 'node:tls';

/** @returns undefined if the variable is unset, or Node has loaded a certificate from the file */
export function describeUnusableCaFile(): string | undefined {
  const file = process.env['NODE_EXTRA_CA_CERTS'];
  if (!file || getCACertificates('extra').length > 0) return undefined;
  return `NODE_EXTRA_CA_CERTS names ${file}, from which no PEM certificate could be read; it must be a readable UTF-8 file with a line "-----BEGIN CERTIFICATE-----". Convert a DER file with openssl x509 -inform DER -in FILE -out NEW_FILE.pem, and restart`;
}

/** Says how to trust a private CA, given what the operator has set already. */
export function privateCaAdvice(): string {
  const file = process.env['NODE_EXTRA_CA_CERTS'];
  if (!file) return 'set NODE_EXTRA_CA_CERTS to the CA certificate file';
  return describeUnusableCaFile() ?? `add the CA certificate to ${file}, which NODE_EXTRA_CA_CERTS names, and restart`;
}
