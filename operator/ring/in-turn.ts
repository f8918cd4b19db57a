/** Works on the ring while nobody else does, and tells whoever goes on after a stop what was left half done. */

import type { PlannedNode } from '../../app/operator/cluster/ring-plan.ts';
import { withTimeout } from '../../app/platform/bounded-calls.ts';
import type { RingTarget } from '../cluster/target.ts';
import { runner, systemClock } from '../this-process.ts';
import { openAny, type Turn, takeTurn } from './turn.ts';

const GOODBYE_MS_MAX = 10_000;
/** As shells report a command that was interrupted. */
const EXIT_INTERRUPTED = 130;
const NO_TURNS =
  'its nodes disagree about the schema, so that it cannot record who works on it: see that nobody else does';

interface InTurnParts {
  /** Nodes that may be down, or no members yet. */
  readonly away: readonly PlannedNode[];
  /** Told of whoever works on the ring now. */
  readonly onWaiting: (reason: string) => void;
  /** Told when the ring cannot record turns. */
  readonly onWarning: (warning: string) => void;
}

/**
 * @param work gets no turn while the ring cannot record one.
 * @throws StoreUnavailable without a quorum of all regions, in which a turn is recorded; what the work throws.
 */
export async function inTurn<Result>(
  target: RingTarget,
  { away, onWaiting, onWarning }: InTurnParts,
  work: (turn: Turn | undefined) => Promise<Result>,
): Promise<Result> {
  const operator = await target.login('operator');
  const turn = await takeTurn({
    open: () => openAny(target, operator),
    nodes: target.plan.nodes.map(({ address }) => address),
    away: away.map(({ address }) => address),
    runner: runner(),
    clock: systemClock,
    onWaiting,
  });
  if (turn === undefined) onWarning(NO_TURNS);
  const stop = () => {
    // The next run is told what is half done, and goes on with it.
    const told = withTimeout(turn?.end(false) ?? Promise.resolve(), GOODBYE_MS_MAX);
    void told.catch(() => undefined).finally(() => process.exit(EXIT_INTERRUPTED));
  };
  process.once('SIGINT', stop).once('SIGTERM', stop);
  let isDone = false;
  try {
    const result = await work(turn);
    isDone = true;
    return result;
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop);
    // An error that ended the work says more than one of giving the turn back: that one passes on by itself.
    await turn?.end(isDone).catch(() => undefined);
  }
}
