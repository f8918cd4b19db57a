/**
 * The CA of a rehearsal (the local emulation of AWS), which replaces the AWS and public CAs. Its private key never
 * leaves the rehearsal.
 */

import { createNodeCertificate, createCa as createSigner } from '../../app/platform/certificates/certificates.ts';
import type { RehearsalCa } from './types.ts';

type IssuedCertificate = Awaited<ReturnType<RehearsalCa['issue']>>;

/** The CA's lifetime, which outlasts even a rehearsal that was left running by mistake. */
const CA_VALIDITY_DAYS = 365;

export async function createRehearsalCa(): Promise<RehearsalCa> {
  const signer = await createSigner('rehearsal CA', Date.now(), CA_VALIDITY_DAYS);
  const cache = new Map<string, Promise<IssuedCertificate>>();
  const issueCertificate = async (domainNames: readonly string[]): Promise<IssuedCertificate> => {
    const [firstName, ...otherNames] = domainNames;
    if (firstName === undefined) throw new RangeError('a certificate needs at least one domain name, got none');
    const leaf = await createNodeCertificate(signer, { domainNames: [firstName, ...otherNames] }, Date.now());
    return { certificate: `${leaf.certificatePem}\n${signer.certificatePem}`, privateKey: leaf.privateKeyPem };
  };
  return {
    certificate: signer.certificatePem,
    privateKey: signer.privateKeyPem,
    issue: (names) => {
      const key = names.join(' ');
      return cache.getOrInsertComputed(key, () => issueCertificate(names));
    },
  };
}
