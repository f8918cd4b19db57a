/** Converts tags and attributes to CloudFormation's key-value lists. */

/** Preserves the order of the entries. */
export function keyValues(values: Readonly<Record<string, string>>): { key: string; value: string }[] {
  return Object.entries(values).map(([key, value]) => ({ key, value }));
}
