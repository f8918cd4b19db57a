/**
 * What callers and dbwriters exchange when MySQL has replicas. A caller adds `?epoch=N` to a command, and gets the
 * outcome together with a position. Without that parameter, commands and outcomes are the same as on other stores.
 */

import * as z from 'zod';
import { positionSchema } from './position.ts';

export const WRITER_STATUS_PATH = '/v1/writer';

export const REPLICA_NAME_LENGTH_MAX = 180;

/** The query of a status request: the host of the caller's replica, and its position. Older callers send none. */
export const replicaReportSchema = z.object({
  replica: z.string().min(1).max(REPLICA_NAME_LENGTH_MAX),
  epoch: z.coerce.number().int(),
  micros: z.coerce.number().int(),
});
export type ReplicaReport = z.infer<typeof replicaReportSchema>;

/** HTTP 421 Misdirected Request: the dbwriter did not run the command, so it is safe to send elsewhere. */
export const NOT_WRITER = 421;

export const writerStatusSchema = z.object({
  /** The highest epoch that the dbwriter has read. */
  epoch: z.int(),
  /** A position that was just committed. A standby has none. */
  position: positionSchema.optional(),
});
export type WriterStatus = z.infer<typeof writerStatusSchema>;

export const positionedOutcomeSchema = z.object({ outcome: z.unknown(), position: positionSchema.optional() });

/** No client depends on reading what these commands write, so they get no position. */
export const UNTRACKED_COMMANDS: readonly string[] = ['checkLimit', 'touchSession'];
