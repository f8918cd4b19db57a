/**
 * Generates the access policy of Jolokia, Cassandra's JMX-over-HTTP agent. The policy checks the Origin header, because
 * a malicious web page in a local browser can also reach the loopback address.
 */

import { MANAGEMENT_ORIGIN } from '../management/client.ts';

export const MANAGEMENT_ACCESS_FILE = 'jolokia-access.xml';

/** Returns the policy XML. Strict checking rejects requests with a wrong or missing Origin header. */
export function managementAccessXml(): string {
  return [
    '<?xml version="1.0" encoding="utf-8"?>',
    '<restrict>',
    '  <cors>',
    `    <allow-origin>${MANAGEMENT_ORIGIN}</allow-origin>`,
    '    <strict-checking/>',
    '  </cors>',
    '</restrict>',
    '',
  ].join('\n');
}
