/**
 * Creates X.509 CAs and host certificates. Cassandra uses one CA for internode TLS and another for client TLS, so each
 * node has two certificates.
 */

import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { DAY_MS } from '../durations.ts';
import { loadX509 } from './x509.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
/**
 * 20 years, which is longer than a Cassandra cluster's expected life. Replacing a CA would need a separate rotation
 * procedure.
 */
const CA_VALIDITY_DAYS = 7300;
const NODE_VALIDITY_DAYS = 730;
/** Certificates are backdated to tolerate clock skew. */
const BACKDATE_MS = 3_600_000;
const SERIAL_BYTES = 16;

/** PEM-encoded certificates or a private key. */
const pem = z.string().max(8192).startsWith('-----BEGIN ');

/** A certificate and its private key, as stored in a secret. */
export const certifiedKeySchema = z.strictObject({ certificatePem: pem, privateKeyPem: pem });
export type CertifiedKey = z.infer<typeof certifiedKeySchema>;

export interface CertificateIdentity {
  /** The IP address to include in the certificate. @default - DNS names only */
  readonly address?: string;
  /** The names in the certificate; the first one is its subject. */
  readonly domainNames: readonly [string, ...string[]];
}

/** Creates a self-signed CA that can issue only leaf certificates. @param name the CA's common name. */
export async function createCa(name: string, now: number, days = CA_VALIDITY_DAYS): Promise<CertifiedKey> {
  const x509 = await loadX509();
  const keys = await newKeys();
  const usages = x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    serialNumber: newSerial(),
    name: [{ CN: [name] }],
    ...validity(now, days),
    signingAlgorithm: ALGORITHM,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(usages, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificatePem: certificate.toString('pem'), privateKeyPem: await exportPrivateKeyPem(keys.privateKey) };
}

/** Issues a two-year server and client certificate for a host's IP address and DNS names. */
export async function createNodeCertificate(
  ca: CertifiedKey,
  { address, domainNames }: CertificateIdentity,
  now: number,
): Promise<CertifiedKey> {
  const x509 = await loadX509();
  const issuer = new x509.X509Certificate(ca.certificatePem);
  const keys = await newKeys();
  const names = domainNames.map((value) => ({ type: 'dns' as const, value }));
  const addresses = address === undefined ? [] : [{ type: 'ip' as const, value: address }];
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: newSerial(),
    subject: [{ CN: [domainNames[0]] }],
    issuer: issuer.subjectName,
    ...validity(now, NODE_VALIDITY_DAYS),
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    signingKey: await importPrivateKey(ca.privateKeyPem),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth]),
      new x509.SubjectAlternativeNameExtension([...addresses, ...names]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return { certificatePem: certificate.toString('pem'), privateKeyPem: await exportPrivateKeyPem(keys.privateKey) };
}

function newKeys(): Promise<CryptoKeyPair> {
  return crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

/** A positive number of at most 16 bytes. */
function newSerial(): string {
  const bytes = randomBytes(SERIAL_BYTES);
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40;
  return bytes.toString('hex');
}

function validity(now: number, days: number): { notBefore: Date; notAfter: Date } {
  return { notBefore: new Date(now - BACKDATE_MS), notAfter: new Date(now + days * DAY_MS) };
}

async function exportPrivateKeyPem(key: CryptoKey): Promise<string> {
  const { PemConverter } = await loadX509();
  return PemConverter.encode(await crypto.subtle.exportKey('pkcs8', key), PemConverter.PrivateKeyTag);
}

async function importPrivateKey(privateKeyPem: string): Promise<CryptoKey> {
  const { PemConverter } = await loadX509();
  return crypto.subtle.importKey('pkcs8', PemConverter.decodeFirst(privateKeyPem), ALGORITHM, false, ['sign']);
}
