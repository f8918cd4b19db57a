/** Resolves an instance name given to a subcommand of `npm run rehearse`. */

/**
 * @param wanted a full name such as `webhead-1.us-east-1`. The region may be omitted if the rest is unique.
 * @throws RangeError that lists the valid names.
 */
export function resolveInstanceName(names: readonly string[], wanted: string): string {
  const found = names.filter((name) => name === wanted || name.startsWith(`${wanted}.`));
  const [name] = found;
  if (name !== undefined && found.length === 1) return name;
  const allowed = found.length > 1 ? found : names;
  throw new RangeError(`instance: got ${wanted}, allowed: ${allowed.toSorted().join(', ')}`);
}
