/** Parses an SMTP server given as a host name, an IP address or a URL, with an optional port. */

import { isIPv6 } from 'node:net';
import { hasPastedPunctuation, isHostName, isLoopback, withoutBrackets } from '../../platform/http/addresses.ts';

export interface SmtpServer {
  /** Has no trailing dot. International names are in Punycode. */
  readonly host: string;
  readonly port: number;
  /** Whether to use implicit TLS instead of STARTTLS. */
  readonly tlsFirst: boolean;
}

/** Default ports for STARTTLS, implicit TLS and local delivery. @see RFC 8314, RFC 6409 */
const PORTS = { submission: 587, submissions: 465, local: 25 } as const;
const PORT_MAX = 65_535;

/** @returns undefined if the text is not a valid server */
export function parseSmtpServer(text: string): SmtpServer | undefined {
  const [, scheme = 'smtp', hostAndPort = ''] = /^(?:(smtps?):\/\/)?(.*?)\/?$/i.exec(text.trim()) ?? [];
  const [, name = '', port] =
    /^(\[.*\]|[^:]*)(?::(\d{1,5}))?$/.exec(isIPv6(hostAndPort) ? `[${hostAndPort}]` : hostAndPort) ?? [];
  if (/[/?#@\\\s]/.test(name) || hasPastedPunctuation(name)) return undefined;
  // Fall back to the raw name, because URL parsing rejects DNS names whose last label is numeric.
  const host = withoutBrackets(URL.parse(`http://${name}`)?.hostname ?? name).replace(/\.$/, '');
  if (!isHostName(host)) return undefined;
  const tlsFirst = scheme.toLowerCase() === 'smtps' || port === String(PORTS.submissions);
  const defaultPort = tlsFirst ? PORTS.submissions : isLoopback(host) ? PORTS.local : PORTS.submission;
  const effectivePort = port === undefined ? defaultPort : Number(port);
  return effectivePort >= 1 && effectivePort <= PORT_MAX ? { host, port: effectivePort, tlsFirst } : undefined;
}
