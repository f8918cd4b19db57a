/** Sends requests to other hosts through the proxy in `HTTPS_PROXY` or `HTTP_PROXY`, if there is one. */

import { type Agent, type Dispatcher, EnvHttpProxyAgent } from 'undici';
import { ConfigError, type Environment } from '../settings/config.ts';
import { proxyVariables } from './proxy-variables.ts';

/** These names always mean this host, which the proxy cannot reach. */
const ALWAYS_DIRECT = 'localhost,127.0.0.1,[::1]';

/** @throws ConfigError */
export function createOutboundAgent(environment: Environment, options: Agent.Options): Dispatcher {
  const variables = proxyVariables(environment);
  const { NO_PROXY: exceptions = '' } = variables;
  return new EnvHttpProxyAgent({
    ...options,
    httpsProxy: proxyUrl('HTTPS_PROXY', variables),
    httpProxy: proxyUrl('HTTP_PROXY', variables),
    noProxy: `${exceptions},${ALWAYS_DIRECT}`,
  });
}

/** @returns an empty string if the variable is unset */
function proxyUrl(name: string, variables: Environment): string {
  const value = variables[name];
  if (value === undefined) return '';
  const url = value.includes('://') ? value : `http://${value}`;
  if (/^(https?|socks5?):$/.test(URL.parse(url)?.protocol ?? '')) return url;
  // The value may contain a password.
  throw new ConfigError([
    `${name}: got a value that is not shown, allowed: HOST:PORT, or an http, https or socks5 URL`,
  ]);
}
