/**
 * Node commands for manual repairs. Starting and polling are separate, so that the operator CLI can be interrupted and
 * resume.
 */

import * as z from 'zod';
import { NO_PARAMETERS, nodeCommand } from '../commands/node-command.ts';
import { jvmStartTimeRequest, REPAIR_KINDS, repairStatusRequest, startRepairRequest } from './jmx-requests.ts';
import { updateRepairRecords } from './records.ts';

/** Timeout for starting a repair. It is long because Cassandra computes the ranges to repair before it responds. */
const START_TIMEOUT_MS = 20_000;
/** JVM start time in ms, which lets the caller detect a restart. A restart resets Cassandra's repair numbers. */
const startedAt = z.number();

export const REPAIR_COMMANDS = {
  'repair-begin': nodeCommand({
    description: 'Starts a repair of a keyspace. Prints the repair number, or 0 if there are no other replicas.',
    parameters: z.strictObject({
      keyspace: z.string().regex(/^\w{1,48}$/),
      what: z.enum(REPAIR_KINDS),
      ranges: z.enum(['own', 'primary']),
      // Skips replicas that are down.
      withoutAway: z.boolean().optional(),
    }),
    resultSchema: z.object({ number: z.number(), startedAt }),
    jmxTimeoutMs: START_TIMEOUT_MS,
    run: async ({ management }, request) => {
      const [number, { StartTime }] = await management.request(startRepairRequest(request), jvmStartTimeRequest);
      return { number, startedAt: StartTime };
    },
  }),
  'repair-look': nodeCommand({
    description: 'Prints the state of the repair with the given number.',
    parameters: z.strictObject({ number: z.int().min(1) }),
    // `said` is Cassandra's status message.
    resultSchema: z.object({ state: z.enum(['running', 'done', 'failed', 'unknown']), said: z.string(), startedAt }),
    run: async ({ management }, { number }) => {
      const [state, { StartTime }] = await management.request(repairStatusRequest(number), jvmStartTimeRequest);
      return { ...state, startedAt: StartTime };
    },
  }),
  'repair-note': nodeCommand({
    description: "Records a completed full repair, for this node's metrics.",
    parameters: NO_PARAMETERS,
    resultSchema: z.object({}),
    run: async ({ folders }) => {
      const now = Date.now();
      const at = new Date(now).toISOString();
      // `rows` is the time of the full repair, and `decisions` is the time of the Paxos repair that it includes.
      if (folders !== undefined) await updateRepairRecords(folders.data, { rows: at, decisions: at }, now);
      return {};
    },
  }),
  'repair-note-hints': nodeCommand({
    description: 'Records the dropped-hint counts that a repair of this node has covered.',
    parameters: z.strictObject({ hintsMadeUp: z.record(z.string().regex(/^[\w./-]{1,80}$/), z.number()) }),
    resultSchema: z.object({}),
    run: async ({ folders }, changes) => {
      if (folders !== undefined) await updateRepairRecords(folders.data, changes, Date.now());
      return {};
    },
  }),
};
