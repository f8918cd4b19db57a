/** Resolves an instance name given to a subcommand of `npm run rehearse`. */

/**
 * @param requestedName a full name such as `webhead-1.us-east-1`. The region may be omitted if the rest is unique.
 * @throws RangeError that lists the valid names.
 */
export function resolveInstanceName(names: readonly string[], requestedName: string): string {
  const matches = names.filter((name) => name === requestedName || name.startsWith(`${requestedName}.`));
  const [name] = matches;
  if (name !== undefined && matches.length === 1) return name;
  const allowed = matches.length > 1 ? matches : names;
  throw new RangeError(`instance: got ${requestedName}, allowed: ${allowed.toSorted().join(', ')}`);
}
