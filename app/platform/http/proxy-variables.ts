/** The environment variables that name an outbound proxy. */

import type { Environment } from '../settings/config.ts';

/** Returns only those variables, in uppercase. Their lowercase forms take precedence, as in curl. */
export function proxyVariables(environment: Environment): Readonly<Record<string, string>> {
  const entries = ['HTTPS_PROXY', 'HTTP_PROXY', 'NO_PROXY'].flatMap((name) => {
    const value = (environment[name.toLowerCase()] || environment[name])?.trim();
    return value ? [[name, value]] : [];
  });
  return Object.fromEntries(entries);
}
