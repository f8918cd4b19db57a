/**
 * The progress codes that `picl-idp ring` commands store in the operator lock's row, so that an interrupted command can
 * resume.
 */

/** `COMMAND:STAGE[:NODE[:BACKUP]]`, or empty if nothing is in progress. Later releases read these values. */
export type ResumeState =
  | ''
  | `add:joining:${string}`
  | 'add:replicating'
  | `remove:leaving:${string}`
  | `replace:${'pre-repair' | 'streaming' | 'post-repair'}:${string}`
  | `restore:restoring:${string}`
  | `restore:repaired:${string}:${string}`
  | `roll:restarting:${string}`
  | 'upgrade:sstables';

/**
 * Maps the free-text states that release 0.2.0 stored to the current codes. The patterns quote that
 * release's wording and must not change. The first match applies.
 */
const LEGACY_STATES: readonly (readonly [RegExp, ResumeState])[] = [
  [/^ring add: replicas, and rows that others have now$/, 'add:replicating'],
  [/^ring add: (.+)$/, 'add:joining:$1'],
  [/^ring remove: (.+)$/, 'remove:leaving:$1'],
  [/^ring replace (.+): others compare their rows$/, 'replace:pre-repair:$1'],
  [/^ring replace (.+): takes its rows$/, 'replace:streaming:$1'],
  [/^ring replace (.+): misses what was written meanwhile$/, 'replace:post-repair:$1'],
  [/^ring restore (.+?) of (.+): is repaired$/, 'restore:repaired:$1:$2'],
  [/^ring restore (.+)$/, 'restore:restoring:$1'],
  [/^ring roll: restarts (.+)$/, 'roll:restarting:$1'],
  [/^ring upgrade: files are rewritten$/, 'upgrade:sstables'],
];

/** Whether the previous holder of the lock was interrupted in the given state. */
export function wasInterruptedAt(
  lock: { readonly previousState: string | undefined } | undefined,
  state: ResumeState,
): boolean {
  const stored = lock?.previousState;
  if (stored === undefined) return false;
  const legacy = LEGACY_STATES.find(([pattern]) => pattern.test(stored));
  return (legacy === undefined ? stored : stored.replace(...legacy)) === state;
}
