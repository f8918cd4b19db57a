/** Defaults for the listen address and the number of trusted reverse proxies of a box (the single-host deployment). */

import type { BoxConfig } from './config.ts';

export const LOOPBACK = '127.0.0.1';

/** The listen address of the public services. */
export function listenHostOf({ BOX_LISTEN_HOST: host = LOOPBACK }: BoxConfig): string {
  return host;
}

/** Defaults to one TLS-terminating proxy in production and none in development. */
export function trustedProxyCount({ BOX_PROXIES: proxies, BOX_PRODUCTION: production }: BoxConfig): number {
  return proxies ?? (production ? 1 : 0);
}
