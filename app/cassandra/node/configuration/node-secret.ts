/** Schema and validation of a Cassandra node's TLS certificates and keys, which `keys init` creates. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import * as z from 'zod';

const pem = z.string().max(16_384).startsWith('-----BEGIN ');
const certificateAndKey = z.strictObject({ certificatePem: pem, privateKeyPem: pem });

/** During a CA rotation, a PEM field may hold several concatenated certificates. */
export const nodeSecretSchema = z.strictObject({
  internode: certificateAndKey,
  clients: certificateAndKey,
  nodesAuthorityPem: pem,
  clientsAuthorityPem: pem,
});
export type NodeSecret = z.infer<typeof nodeSecretSchema>;

/** The node's certificates are invalid. The message lists each error and contains no secrets. */
export class NodeSecretUnusable extends Error {
  override readonly name = 'NodeSecretUnusable';
}

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Returns one message for each problem with the certificates. Messages contain no secrets. @param now in ms. */
export function findSecretErrors(
  { internode, clients, nodesAuthorityPem, clientsAuthorityPem }: NodeSecret,
  { address, now }: { readonly address: string; readonly now: number },
): readonly string[] {
  return [
    ...findCertificateErrors('internode', internode, { authorityPem: nodesAuthorityPem, address, now }),
    ...findCertificateErrors('clients', clients, { authorityPem: clientsAuthorityPem, address, now }),
  ];
}

function findCertificateErrors(
  name: string,
  { certificatePem, privateKeyPem }: NodeSecret['internode'],
  { authorityPem, address, now }: { readonly authorityPem: string; readonly address: string; readonly now: number },
): string[] {
  const certificate = parseCertificate(certificatePem);
  const caCertificates = parsePemCertificates(authorityPem);
  const key = parseKey(privateKeyPem);
  if (caCertificates.length === 0) return [`${name}: the CA is not a valid certificate`];
  if (certificate === undefined) return [`${name}: the certificate cannot be parsed`];
  if (key === undefined) return [`${name}: the key cannot be parsed: expected unencrypted PKCS#8`];
  const errors: string[] = [];
  if (!certificate.checkPrivateKey(key)) errors.push(`${name}: the key does not match the certificate`);
  if (!caCertificates.some((ca) => certificate.checkIssued(ca) && certificate.verify(ca.publicKey)))
    errors.push(`${name}: the certificate is not signed by the CA`);
  if (certificate.checkIP(address) === undefined)
    errors.push(`${name}: its certificate is for ${certificate.subjectAltName ?? 'no name'}, not for ${address}`);
  if (now < Date.parse(certificate.validFrom) || now > Date.parse(certificate.validTo))
    errors.push(`${name}: the certificate is only valid from ${certificate.validFrom} to ${certificate.validTo}`);
  return errors;
}

/** Parses the certificates in a PEM string, in order, and skips everything else. */
export function parsePemCertificates(text: string): readonly X509Certificate[] {
  return (text.match(CERTIFICATE) ?? []).map(parseCertificate).filter((certificate) => certificate !== undefined);
}

function parseCertificate(text: string): X509Certificate | undefined {
  try {
    return new X509Certificate(text);
  } catch {
    return undefined;
  }
}

function parseKey(text: string): ReturnType<typeof createPrivateKey> | undefined {
  try {
    return createPrivateKey(text);
  } catch {
    return undefined;
  }
}
