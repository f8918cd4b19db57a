/** Creates the CA and certificates for mutual TLS between log agents and log routers. */

import type { LogCertificate } from '../../platform/log-certificate.ts';
import { type CertifiedKey, createAuthority, createNodeCertificate } from './ring-certificates.ts';

const AUTHORITY_DAYS = 3650;

/** Creates an environment's log CA, valid for ten years. */
export function createLogAuthority(environment: string, now: number): Promise<CertifiedKey> {
  return createAuthority(`picl-idp ${environment} logs`, now, AUTHORITY_DAYS);
}

/** Issues a router or agent certificate, valid for two years. @param domainName the name that the peer verifies. */
export async function createLogCertificate(
  authority: CertifiedKey,
  domainName: string,
  now: number,
): Promise<LogCertificate> {
  const own = await createNodeCertificate(authority, { domainNames: [domainName] }, now);
  return { authority: authority.certificatePem, certificate: own.certificatePem, privateKey: own.privateKeyPem };
}
