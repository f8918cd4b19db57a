/**
 * The JSON logger that all services use. It writes to systemd's logs directory if there is one, and otherwise to
 * stdout.
 */

import { pino, stdTimeFunctions } from 'pino';
import { currentRequestId } from '../http/request-id.ts';
import type { WriteLine } from '../log-fields.ts';
import { describeError, describeReason } from './log-errors.ts';
import { createSegmentWriter } from './log-segments.ts';
import { createIdSource } from './unique-ids.ts';

/** A logger that accepts only the fields in `LINE_FIELDS`. */
export interface Log {
  readonly info: WriteLine;
  readonly warn: WriteLine;
  readonly error: WriteLine;
  readonly fatal: WriteLine;
}

interface LoggerOptions {
  readonly service: string;
  /** The minimum level to log. @default 'info' */
  readonly level?: string;
  /** Receives each newline-terminated line. @default files in `logsFolder()`, or stdout if there is none */
  readonly write?: (line: string) => void;
}

/** Returns the directory that systemd created for this service's logs (`LogsDirectory=`), if any. */
export function logsFolder(): string | undefined {
  return process.env['LOGS_DIRECTORY'];
}

const nextId = createIdSource();

/** Creates a logger. Writes are synchronous, so that the last lines before a crash are not lost. */
export function createLogger(options: LoggerOptions): Log {
  const { service, level = 'info', write } = options;
  const folder = logsFolder();
  if (write === undefined && folder !== undefined) {
    const onDropped = (lostLines: number) =>
      log.error({ lostLines }, 'log lines were dropped because they could not be written');
    const log: Log = createLogger({ ...options, write: createSegmentWriter({ folder, onDropped }) });
    return log;
  }
  return pino(
    {
      level,
      base: { service, pid: process.pid },
      timestamp: commonFields,
      serializers: { err: describeError, reason: describeReason },
    },
    write === undefined ? pino.destination({ fd: 1, sync: true }) : { write },
  );
}

/**
 * Serializes the time, line id and request id. This is passed as pino's `timestamp` option, whose result is appended to
 * the line as is. The usual option for extra fields, `mixin`, is slower because it copies every line's fields.
 */
function commonFields(): string {
  const requestId = currentRequestId();
  const requestIdField = requestId === undefined ? '' : `,"requestId":"${requestId}"`;
  return `${stdTimeFunctions.isoTime()},"id":"${nextId()}"${requestIdField}`;
}

/**
 * Throttles a log message.
 * @returns a function that returns true on the first call, then at most once per `intervalMs`
 */
export function createLogThrottle({ intervalMs, now }: { intervalMs: number; now: () => number }): () => boolean {
  let writtenAt = Number.NEGATIVE_INFINITY;
  return () => {
    // A clock that was set back must not silence the message.
    if (Math.abs(now() - writtenAt) < intervalMs) return false;
    writtenAt = now();
    return true;
  };
}
