/** How clients reach a box (the single-host deployment): its listen address, ports and trusted reverse proxies. */

import type { BoxConfig } from '../options/config.ts';

export const LOOPBACK = '127.0.0.1';

/** The listen address of the public services. */
export function listenHostOf({ BOX_LISTEN_HOST: host = LOOPBACK }: BoxConfig): string {
  return host;
}

/** Defaults to one TLS-terminating proxy in production and otherwise to none. */
export function trustedProxyCount({ BOX_PROXIES: proxies, mode }: BoxConfig): number {
  return proxies ?? (mode === 'production' ? 1 : 0);
}

/**
 * Whether the public URL of the token server or storage sends clients straight to that service's own port. An https URL
 * always belongs to a proxy.
 */
export function usesOwnPort(config: BoxConfig, url: string, ownPort: number): boolean {
  const { origin, port, protocol } = new URL(url);
  const leadsToMainPort = ownPort === config.BOX_PORT || origin === URL.parse(config.BOX_PUBLIC_URL ?? '')?.origin;
  return protocol === 'http:' && Number(port) === ownPort && !leadsToMainPort;
}
