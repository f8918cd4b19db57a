/** Repairs by hand: an operator's command begins them, and asks how they stand, so that it may end and go on. */

import * as z from 'zod';
import { NO_PARAMETERS, nodeCommand } from '../commands/node-command.ts';
import { begins, javaStart, looksAt, REPAIRED } from './questions.ts';
import { record } from './records.ts';

/** Cassandra reads what it is to repair before it answers. */
const BEGIN_MS_MAX = 20_000;
/** Of Cassandra, in ms: a number means the same repair for as long as this is the same. Older releases do not say. */
const startedAt = z.number().optional();

export const REPAIR_COMMANDS = {
  'repair-begin': nodeCommand({
    description:
      'Begins to repair a keyspace. Its answer has the number of the repair: 0 when nobody else has replicas.',
    parameters: z.strictObject({
      keyspace: z.string().regex(/^\w{1,48}$/),
      what: z.enum(REPAIRED),
      ranges: z.enum(['own', 'primary']),
      withoutAway: z.boolean().optional(),
    }),
    answer: z.object({ number: z.number(), startedAt }),
    questionMsMax: BEGIN_MS_MAX,
    run: async ({ management }, request) => {
      const [number, { StartTime }] = await management.ask(begins(request), javaStart);
      return { number, startedAt: StartTime };
    },
  }),
  'repair-look': nodeCommand({
    description: 'Says how a repair stands, by its number.',
    parameters: z.strictObject({ number: z.int().min(1) }),
    answer: z.object({ state: z.enum(['running', 'done', 'failed', 'unknown']), said: z.string(), startedAt }),
    run: async ({ management }, { number }) => {
      const [state, { StartTime }] = await management.ask(looksAt(number), javaStart);
      return { ...state, startedAt: StartTime };
    },
  }),
  'repair-note': nodeCommand({
    description: 'Notes that all rows of this node were just repaired, for its figures.',
    parameters: NO_PARAMETERS,
    answer: z.object({}),
    run: async ({ folders }) => {
      const now = Date.now();
      const at = new Date(now).toISOString();
      if (folders !== undefined) await record(folders.data, { rows: at, decisions: at }, now);
      return {};
    },
  }),
  'repair-note-hints': nodeCommand({
    description: 'Notes how many writes that others did not keep for this node a repair has made up for.',
    parameters: z.strictObject({ hintsMadeUp: z.record(z.string().regex(/^[\w./-]{1,80}$/), z.number()) }),
    answer: z.object({}),
    run: async ({ folders }, changes) => {
      if (folders !== undefined) await record(folders.data, changes, Date.now());
      return {};
    },
  }),
};
