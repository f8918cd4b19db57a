/** Reads the expiry dates and fingerprints of a node's certificates and trusted CAs. */

import type { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { DAY_MS } from '../../../platform/durations.ts';
import { certificatesOf } from '../configuration/node-secret.ts';
import { PEM_FILES } from '../configuration/settings.ts';

const usedCertificate = z.object({
  /** Expiry time, in ISO 8601. */
  until: z.string(),
  /** SHA-256, as `openssl x509 -fingerprint -sha256` prints it. */
  fingerprint: z.string(),
});
/** `own` is the node's certificate, and `authorities` are the CAs that it trusts. */
const usedFor = z.object({ own: usedCertificate, authorities: z.array(usedCertificate) });

/** The certificates for internode and client connections. */
export const usedCertificates = z.object({ internode: usedFor, clients: usedFor });
export type UsedCertificates = z.infer<typeof usedCertificates>;

/**
 * Reads Cassandra's PEM files.
 * @param folder the configuration directory.
 * @throws Error if a file is missing or contains no certificate.
 */
export async function readUsedCertificates(folder: string): Promise<UsedCertificates> {
  const read = async (name: string) => {
    const [first, ...others] = certificatesOf(await readFile(join(folder, name), 'utf8')).map(described);
    if (first === undefined) throw new Error(`${name} has no certificate`);
    return [first, ...others] as const;
  };
  const readUse = async (own: string, authorities: string) => {
    const [[first], trusted] = await Promise.all([read(own), read(authorities)]);
    return { own: first, authorities: [...trusted] };
  };
  const [internode, clients] = await Promise.all([
    readUse(PEM_FILES.internode, PEM_FILES.internodeAuthorities),
    readUse(PEM_FILES.clients, PEM_FILES.clientsAuthorities),
  ]);
  return { internode, clients };
}

function described({ validToDate, fingerprint256 }: X509Certificate): z.infer<typeof usedCertificate> {
  return { until: validToDate.toISOString(), fingerprint: fingerprint256 };
}

/** Expiry times of the node's two certificates, in ISO 8601. */
export type CertificateExpiries = Readonly<Record<'internode' | 'clients', string>>;

export function getExpiries({ internode, clients }: UsedCertificates): CertificateExpiries {
  return { internode: internode.own.until, clients: clients.own.until };
}

/** @returns full days until the first certificate expires; negative once it has expired. */
export function daysLeft(ends: CertificateExpiries, now: number): number {
  return Math.floor((Math.min(...Object.values(ends).map((end) => Date.parse(end))) - now) / DAY_MS);
}

/** Applies `daysLeft` to the files in a configuration directory. */
export async function readCertificateDays(folder: string, now: number): Promise<number> {
  return daysLeft(getExpiries(await readUsedCertificates(folder)), now);
}
