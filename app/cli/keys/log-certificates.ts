/** Creates the CA and certificates for mutual TLS between log agents and log routers. */

import { type CertifiedKey, createCa, createNodeCertificate } from '../../platform/certificates/certificates.ts';
import type { LogCertificate } from '../../platform/log/log-certificate.ts';

const CA_VALIDITY_DAYS = 3650;

/** Creates an environment's log CA, valid for ten years. */
export function createLogCa(environment: string, now: number): Promise<CertifiedKey> {
  return createCa(`picl-idp ${environment} logs`, now, CA_VALIDITY_DAYS);
}

/** Issues a router or agent certificate, valid for two years. @param domainName the name that the peer verifies. */
export async function createLogCertificate(ca: CertifiedKey, domainName: string, now: number): Promise<LogCertificate> {
  const leaf = await createNodeCertificate(ca, { domainNames: [domainName] }, now);
  return { authority: ca.certificatePem, certificate: leaf.certificatePem, privateKey: leaf.privateKeyPem };
}
