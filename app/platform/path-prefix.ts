/** Derives a service's route prefix from its public URL. */

/** @returns the URL's path, or an empty string for the root */
export function pathPrefixOf(publicUrl: string): string {
  const { pathname } = new URL(publicUrl);
  return pathname === '/' ? '' : pathname;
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
