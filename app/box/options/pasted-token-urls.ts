/** Finds URL settings that hold Firefox's whole token server URL, to which the box would append the same path again. */

import type { BoxConfig } from './config.ts';

const URL_SETTINGS = [
  'BOX_URL',
  'BOX_PUBLIC_URL',
  'BOX_TOKEN_URL',
  'BOX_STORAGE_URL',
  'BOX_STORAGE_NODE',
  'BOX_ACCOUNTS',
] as const;
/** Captures the base URL, and the token path with the Python syncserver's optional prefix. */
const TOKEN_URL = /^(https?:\/\/.+?)((?:\/token)?\/1\.0\/sync\/1\.5)$/;

/** @returns one message for each such setting, with the URL to use instead */
export function describePastedTokenUrls(config: BoxConfig): readonly string[] {
  return URL_SETTINGS.flatMap((name) => {
    const [url, baseUrl, path] = TOKEN_URL.exec(config[name] ?? '') ?? [];
    const isDerived = name !== 'BOX_URL' && url === config.BOX_URL;
    if (url === undefined || isDerived) return [];
    return [`${name}: ends in ${path}, which belongs only in Firefox's setting; use ${baseUrl}`];
  });
}
