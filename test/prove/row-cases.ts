/**
 * Runs scenarios of `npm run prove` at a small scale on the shared Cassandra cluster, and checks their safety findings.
 */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { openEnvironment, type ProofEnvironment } from '../../tools/prove/environment/environment.ts';
import type { ProofRow } from '../../tools/prove/proof-row.ts';
import type { Ring } from '../../tools/prove/ring/ring.ts';
import { RING_WAIT_MS_MAX, useRing } from '../../tools/prove/ring/use-ring.ts';
import { linesOf, proveRow } from '../../tools/prove/run-rows.ts';
import { describeRing } from '../support/ring/describe-ring.ts';
import { SEED } from '../support/seed.ts';

const SCALE = 0.002;
/** Per region: restarting a node takes longer than the whole workload at this scale. */
const KILLS_MAX = 1;
/** Catches a hang only; Cassandra nodes restart slowly on a loaded host. */
const ROW_TIMEOUT_MS = 900_000;

/** These scenarios run concurrently, so that each killed node restarts only once. */
export const RACE_ROWS: readonly string[] = ['claims.race', 'assignments.race', 'writes.acknowledged'];

/** Declares one test per phase. The scenarios of a phase run concurrently. */
export function describeRows(phases: readonly (readonly ProofRow[])[]): void {
  describeRing('on a real Cassandra cluster', () => {
    let ring: Ring | undefined;
    let environment: ProofEnvironment | undefined;
    beforeAll(async () => {
      ring = await useRing();
      environment = await openEnvironment({ ring, killsMax: KILLS_MAX });
    }, RING_WAIT_MS_MAX);
    afterAll(async () => {
      await environment?.close();
      await ring?.close();
    }, ROW_TIMEOUT_MS);

    test.each(phases.map((rows) => [rows.map(({ name }) => name).join(', '), rows] as const))(
      `safety holds with seed ${SEED}: %s`,
      async (_names, rows) => {
        if (environment === undefined) throw new Error('the Cassandra cluster did not start');
        const options = { environment, seed: SEED, scale: SCALE, progress: () => undefined };
        const proofs = rows.map((row) => proveRow(row, options));
        // Even if one scenario throws, the others use the cluster until they finish.
        await Promise.allSettled(proofs);
        const unsafe = (await Promise.all(proofs)).filter(({ isSafe }) => !isSafe);
        expect(unsafe.flatMap(linesOf)).toEqual([]);
      },
      ROW_TIMEOUT_MS,
    );
  });
}
