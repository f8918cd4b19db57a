/** Adds a certificate exception to a Firefox profile, for servers without a publicly trusted certificate. */

import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { replaceLines } from './profile.ts';

/** The OID of SHA-256, as written in `cert_override.txt`. */
const SHA256_OID = 'OID.2.16.840.1.101.3.4.2.1';

/** A server certificate in PEM, and the URLs that present it. */
export interface ServerCertificate {
  readonly certificatePem: string;
  readonly urls: readonly string[];
}

/** Writes an exception for each server, as if the user had accepted the certificate. Other servers keep theirs. */
export async function acceptCertificate(
  profileFolder: string,
  { certificatePem, urls }: ServerCertificate,
): Promise<void> {
  const { fingerprint256 } = new X509Certificate(certificatePem);
  const servers = new Set(urls.map((url) => new URL(url)).map(({ hostname, port }) => `${hostname}:${port || 443}`));
  // Every field, including the last, is followed by a tab.
  const lines = [...servers].map((server) => `${server}:\t${SHA256_OID}\t${fingerprint256}\t\n`);
  const isOutdated = (line: string): boolean => [...servers].some((server) => line.startsWith(`${server}:\t`));
  await replaceLines(join(profileFolder, 'cert_override.txt'), isOutdated, lines.join(''));
}
