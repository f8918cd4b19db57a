/** Finds the name that was probably meant by a mistyped one. */

/** A name counts as a typo of another if at most this many characters differ. */
const TYPO_DISTANCE_MAX = 3;

/** Returns the most similar of the known names, or undefined if none is similar enough. */
export function nearestName(name: string, knownNames: readonly string[]): string | undefined {
  const [nearest] = knownNames
    .map((candidate) => ({ candidate, distance: editDistance(name, candidate) }))
    .filter(({ distance }) => distance <= TYPO_DISTANCE_MAX)
    .sort((left, right) => left.distance - right.distance);
  return nearest?.candidate;
}

/** Returns the Levenshtein distance: the number of single-character edits that turn `left` into `right`. */
function editDistance(left: string, right: string): number {
  // `row[n]` is the distance from the part of `left` that was read so far to the first n characters of `right`.
  let row = Array.from({ length: right.length + 1 }, (_, index) => index);
  for (const [leftIndex, leftCharacter] of [...left].entries()) {
    const nextRow = [leftIndex + 1];
    for (const [rightIndex, rightCharacter] of [...right].entries()) {
      const byReplacing = (row[rightIndex] ?? 0) + (leftCharacter === rightCharacter ? 0 : 1);
      const byDeleting = (row[rightIndex + 1] ?? 0) + 1;
      const byInserting = (nextRow[rightIndex] ?? 0) + 1;
      nextRow.push(Math.min(byReplacing, byDeleting, byInserting));
    }
    row = nextRow;
  }
  return row[right.length] ?? 0;
}
