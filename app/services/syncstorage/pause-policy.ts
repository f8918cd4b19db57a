/**
 * Chooses how long the scheduler pauses a user who has used up a time slice.
 *
 * Another user's request needs several event loop iterations. If the pause ends before that request does, the request
 * waits behind the next long step as well. The pause therefore grows with the time worked, but only while several users
 * are active, because it would slow down a lone user for nothing.
 */

/** The shortest pause. `setImmediate` would be too short, because it lets only one iteration pass. */
const MIN_PAUSE_MS = 2;
/** The longest pause, however long the work took. */
const MAX_PAUSE_MS = 20;
/** While several users are active, the pause is this fraction of the time worked. */
const PAUSE_FRACTION = 0.25;
/** Several users count as active for this long after two consecutive tasks came from different users. */
const MULTI_USER_WINDOW_MS = 2000;

export interface PausePolicy {
  /** Records that a user has submitted a task. */
  noteTask(uid: number): void;
  /** Returns how long to pause after `workedMs` of uninterrupted work. */
  pauseMsAfter(workedMs: number): number;
}

export function createPausePolicy(): PausePolicy {
  let previousUid: number | undefined;
  /** A time on the clock of `performance.now()`. */
  let multiUserUntil = 0;
  return {
    noteTask: (uid) => {
      const isAnotherUser = previousUid !== undefined && uid !== previousUid;
      if (isAnotherUser) multiUserUntil = performance.now() + MULTI_USER_WINDOW_MS;
      previousUid = uid;
    },
    pauseMsAfter: (workedMs) => {
      const isMultiUser = performance.now() < multiUserUntil;
      if (!isMultiUser) return MIN_PAUSE_MS;
      return Math.max(MIN_PAUSE_MS, Math.min(MAX_PAUSE_MS, workedMs * PAUSE_FRACTION));
    },
  };
}
