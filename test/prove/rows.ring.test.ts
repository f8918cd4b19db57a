/** Rows of the proof at a small scale, on the ring of the run: what `npm run prove` shows at full scale. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { openEnvironment, type ProofEnvironment } from '../../tools/prove/environment/environment.ts';
import type { Ring } from '../../tools/prove/ring/ring.ts';
import { RING_WAIT_MS_MAX, useRing } from '../../tools/prove/ring/use-ring.ts';
import { ROWS } from '../../tools/prove/rows/all.ts';
import { linesOf, proveRow } from '../../tools/prove/run-rows.ts';
import { describeRing } from '../support/ring/describe-ring.ts';

const SCALE = 0.002;
/** Of each region: a node that starts again takes longer than all that a small scale has to do. */
const KILLS_MAX = 1;
/** Ring nodes are killed and start again, on a machine that is busy with other tests. */
const ROW_MS_MAX = 600_000;
/** These look at what is true in the end, not at time: run at once, they need each killed node to start again only once. */
const RACES = ['claims.race', 'assignments.race', 'writes.acknowledged'];
/** Its figure is how fast regions learn from each other, which a busy machine decides; here only what it found counts. */
const MEASURED = 'replication.lag';
const PHASES = Map.groupBy(
  ROWS.filter(({ isLong }) => !isLong),
  ({ name }) => (RACES.includes(name) ? RACES.join(', ') : name),
);

describeRing('on a real ring', () => {
  let ring: Ring | undefined;
  let environment: ProofEnvironment | undefined;
  beforeAll(async () => {
    ring = await useRing();
    environment = await openEnvironment({ ring, killsMax: KILLS_MAX });
  }, RING_WAIT_MS_MAX);
  afterAll(async () => {
    await environment?.close();
    await ring?.close();
  }, ROW_MS_MAX);

  test.each([...PHASES])(
    'holds: %s',
    async (_names, rows) => {
      if (environment === undefined) throw new Error('there is no ring to prove it on');
      const options = {
        environment,
        seed: Math.floor(Math.random() * 2 ** 31),
        scale: SCALE,
        progress: () => undefined,
      };
      const proofs = rows.map((row) => proveRow(row, options));
      // Also after a fault of one, the ring is theirs until the last has ended.
      await Promise.allSettled(proofs);
      const broken = (await Promise.all(proofs)).filter(({ name, findings, pass }) =>
        name === MEASURED ? findings.some(({ holds }) => !holds) : !pass,
      );
      // What was tried and found is shown, and the seed that repeats it.
      expect(broken.flatMap((row) => [`seed ${row.seed}`, ...linesOf(row)])).toEqual([]);
    },
    ROW_MS_MAX,
  );
});
