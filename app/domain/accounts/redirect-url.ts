/** Validates redirect targets. Uses no Node APIs, because the pages also run this check in the browser. */

/** Whether the value is an HTTP(S) URL on `redirectDomain` or one of its subdomains. */
export function isRedirectUrl(value: string, redirectDomain: string): boolean {
  const url = parse(value);
  if (url === undefined || !/^https?:$/.test(url.protocol)) return false;
  return url.hostname === redirectDomain || url.hostname.endsWith(`.${redirectDomain}`);
}

/** `URL.parse` is missing in some browsers that the pages support. */
function parse(value: string): URL | undefined {
  try {
    return new URL(value);
  } catch {
    return undefined;
  }
}
