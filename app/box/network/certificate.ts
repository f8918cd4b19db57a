/**
 * Creates the HTTPS certificate of a box (the single-host deployment), and the local CA certificate that users import
 * into their browsers.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { type CertificateIdentity, createCa, createNodeCertificate } from '../../platform/certificates/certificates.ts';
import { localUrlHost, withoutBrackets } from '../../platform/http/addresses.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { makePrivate } from '../data-folder/data-folder.ts';

const RENEW_BEFORE_MS = 30 * 86_400_000;

/** Paths of PEM files. */
export interface BoxCertificate {
  readonly authorityFile: string;
  /** The certificate chain: the server certificate, then the CA certificate. */
  readonly certificateFile: string;
  readonly keyFile: string;
}

/**
 * Loads the certificate from the folder. Creates one on the first start, when the address changes, and 30 days before
 * its two-year validity ends. The CA key is discarded after signing, so an attacker who copies the folder cannot issue
 * other certificates.
 * @param listenHost the address on which the box listens.
 * @param now ms since the epoch.
 * @returns the file paths, and whether an incomplete, corrupt or outdated set was replaced.
 */
export async function openCertificate(
  folder: string,
  now: number,
  listenHost = '127.0.0.1',
): Promise<BoxCertificate & { readonly isReplaced: boolean }> {
  const host = withoutBrackets(localUrlHost(listenHost));
  const files = {
    authorityFile: join(folder, 'authority.pem'),
    certificateFile: join(folder, 'certificate.pem'),
    keyFile: join(folder, 'private-key.pem'),
  };
  await makePrivate(folder);
  const storedPems = await Promise.all([files.authorityFile, files.certificateFile, files.keyFile].map(readIfPresent));
  if (isUsable(storedPems, { host, now })) return { ...files, isReplaced: false };
  const ca = await createCa(`picl-idp box of ${new Date(now).toISOString().slice(0, 10)}`, now);
  const leaf = await createNodeCertificate(ca, subjectAltNames(host), now);
  const write = (path: string, text: string) => writeSecretFile(path, text, { replace: true });
  await write(files.authorityFile, `${ca.certificatePem}\n`);
  await write(files.keyFile, `${leaf.privateKeyPem}\n`);
  await write(files.certificateFile, `${leaf.certificatePem}\n${ca.certificatePem}\n`);
  return { ...files, isReplaced: storedPems.some((pem) => pem !== undefined) };
}

/**
 * Warns of a certificate from the future. It is not replaced, because the clock may be the one that is wrong, and users
 * would have to import a new CA.
 */
export function futureCertificateWarning({ certificateFile }: BoxCertificate, now: number): string | undefined {
  const { validFromDate } = new X509Certificate(readFileSync(certificateFile));
  if (validFromDate.getTime() <= now) return undefined;
  return `the HTTPS certificate is valid only from ${validFromDate.toISOString()}: correct the clock, or if that is right, delete ${dirname(certificateFile)} and restart`;
}

function readIfPresent(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    return undefined;
  });
}

/** Whether the three files are complete, match each other, and are valid for the host and time. */
function isUsable(
  [caPem = '', certificatePem = '', keyPem = '']: readonly (string | undefined)[],
  required: { readonly host: string; readonly now: number },
): boolean {
  try {
    const certificate = new X509Certificate(certificatePem);
    const isSigned = certificate.verify(new X509Certificate(caPem).publicKey);
    return isSigned && certificate.checkPrivateKey(createPrivateKey(keyPem)) && isValidFor(certificate, required);
  } catch {
    // A file is not valid PEM.
    return false;
  }
}

function isValidFor(
  certificate: X509Certificate,
  { host, now }: { readonly host: string; readonly now: number },
): boolean {
  const matchedName = isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host);
  return matchedName !== undefined && certificate.validToDate.getTime() - RENEW_BEFORE_MS > now;
}

function subjectAltNames(host: string): CertificateIdentity {
  if (isIP(host) !== 0) return { address: host, domainNames: ['localhost'] };
  return { address: '127.0.0.1', domainNames: host === 'localhost' ? [host] : [host, 'localhost'] };
}
