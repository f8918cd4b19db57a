/** Finds the name that was probably meant by a mistyped one. */

import { closest, distance } from 'fastest-levenshtein';

/** A name counts as a typo of another if at most this many characters differ. */
const TYPO_DISTANCE_MAX = 3;

/** Returns the most similar of the known names, or undefined if none is similar enough. */
export function nearestName(name: string, knownNames: readonly string[]): string | undefined {
  const similar = knownNames.filter((known) => distance(name, known) <= TYPO_DISTANCE_MAX);
  return similar.length === 0 ? undefined : closest(name, similar);
}
