/** Derives a service's route prefix from its public URL. */

/** @returns the URL's path, or an empty string for the root */
export function pathPrefixOf(publicUrl: string): string {
  const { pathname } = new URL(publicUrl);
  return pathname === '/' ? '' : pathname;
}

/**
 * Decodes a route's path, because the router compares it with the decoded path of each request. A path is left as it is
 * unless its escapes are exactly those that a URL parser makes: others, such as %2A, could turn into router syntax.
 */
export function decodeRoutePath(path: string): string {
  if (!path.includes('%')) return path;
  try {
    const decoded = decodeURI(path);
    return !decoded.includes('%') && new URL(`http://host${decoded}`).pathname === path ? decoded : path;
  } catch {
    // It is not UTF-8.
    return path;
  }
}

/**
 * Returns the path prefixes for routes that clients may request at either location: the host's root and the public URL's
 * path, without trailing slashes.
 */
export function rootAndPrefix(publicUrl: string): readonly string[] {
  return [...new Set(['', pathPrefixOf(publicUrl)])];
}

/** Returns the paths of a service's root page. Firefox requests the public URL as configured, without a trailing slash. */
export function rootPaths(pathPrefix: string): ReadonlySet<string> {
  return new Set(['/', `${pathPrefix}/`, pathPrefix || '/']);
}
