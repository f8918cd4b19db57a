/** Reads the expiry dates and fingerprints of a node's certificates and trusted CAs. */

import type { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { DAY_MS } from '../../../platform/durations.ts';
import { parsePemCertificates } from '../configuration/node-secret.ts';
import { PEM_FILES } from '../configuration/settings.ts';

const certificateSummary = z.object({
  /** Expiry time, in ISO 8601. */
  until: z.string(),
  /** SHA-256, as `openssl x509 -fingerprint -sha256` prints it. */
  fingerprint: z.string(),
});
/** `own` is the node's certificate, and `authorities` are the CAs that it trusts. */
const certificateAndCas = z.object({ own: certificateSummary, authorities: z.array(certificateSummary) });

/** The certificates for internode and client connections. */
export const usedCertificates = z.object({ internode: certificateAndCas, clients: certificateAndCas });
export type UsedCertificates = z.infer<typeof usedCertificates>;

/**
 * Reads Cassandra's PEM files.
 * @param folder the configuration directory.
 * @throws Error if a file is missing or contains no certificate.
 */
export async function readUsedCertificates(folder: string): Promise<UsedCertificates> {
  const read = async (name: string) => {
    const [first, ...others] = parsePemCertificates(await readFile(join(folder, name), 'utf8')).map(
      summarizeCertificate,
    );
    if (first === undefined) throw new Error(`${name} has no certificate`);
    return [first, ...others] as const;
  };
  const readCertificateAndCas = async (certificateFile: string, caFile: string) => {
    const [[first], trusted] = await Promise.all([read(certificateFile), read(caFile)]);
    return { own: first, authorities: [...trusted] };
  };
  const [internode, clients] = await Promise.all([
    readCertificateAndCas(PEM_FILES.internode, PEM_FILES.internodeAuthorities),
    readCertificateAndCas(PEM_FILES.clients, PEM_FILES.clientsAuthorities),
  ]);
  return { internode, clients };
}

function summarizeCertificate({ validToDate, fingerprint256 }: X509Certificate): z.infer<typeof certificateSummary> {
  return { until: validToDate.toISOString(), fingerprint: fingerprint256 };
}

/** Expiry times of the node's two certificates, in ISO 8601. */
export type CertificateExpiries = Readonly<Record<'internode' | 'clients', string>>;

export function getExpiries({ internode, clients }: UsedCertificates): CertificateExpiries {
  return { internode: internode.own.until, clients: clients.own.until };
}

/** @returns full days until the first certificate expires; negative once it has expired. */
export function daysLeft(expiries: CertificateExpiries, now: number): number {
  return Math.floor((Math.min(...Object.values(expiries).map((expiry) => Date.parse(expiry))) - now) / DAY_MS);
}

/** Applies `daysLeft` to the files in a configuration directory. */
export async function readCertificateDays(folder: string, now: number): Promise<number> {
  return daysLeft(getExpiries(await readUsedCertificates(folder)), now);
}
