/** Parses JSON log lines and plain-text lines from Cassandra, the systemd journal or a crashing program. */

import { quoteDeepJson } from '../text/json-depth.ts';

export type LogObject = Readonly<Record<string, unknown>>;

/** Pino's numeric log levels. */
export const LEVELS = { trace: 10, debug: 20, info: 30, warn: 40, error: 50, fatal: 60 } as const;

/** Matches Cassandra's configured log format: timestamp, level and message. */
const CASSANDRA_LINE = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z) (TRACE|DEBUG|INFO|WARN|ERROR) (\[.*)$/s;
const LEVEL_BY_UPPERCASE_NAME = new Map(Object.entries(LEVELS).map(([name, level]) => [name.toUpperCase(), level]));
/** Log levels indexed by syslog severity, from emergency to debug. */
const LEVEL_BY_SEVERITY: readonly number[] = [
  LEVELS.fatal,
  LEVELS.fatal,
  LEVELS.fatal,
  LEVELS.error,
  LEVELS.warn,
  LEVELS.info,
  LEVELS.info,
  LEVELS.debug,
];
/** Matches the creation time in a log file's name: `webhead/20261222T101500123Z-4711.log`. */
const FILE_NAME_TIME = /(?:^|\/)(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})Z[^/]*$/;

/**
 * The maximum nesting depth of a parsed line. The services' log lines have three levels, and OpenSearch maps at most
 * 20.
 */
const LINE_DEPTH_MAX = 16;

/** Parses a line that is a JSON object. Parts that are nested too deeply become text. @returns undefined for any other line */
export function readJsonLine(line: string): LogObject | undefined {
  if (!line.trimStart().startsWith('{')) return undefined;
  try {
    const value: unknown = JSON.parse(quoteDeepJson(line, LINE_DEPTH_MAX));
    return isLogObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Converts a field's value to text. Objects are serialized as JSON, because `String` and `Number` throw on an object
 * with a data field named `toString`.
 */
export function fieldText(value: unknown): string {
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

interface TextLine {
  readonly time?: string | undefined;
  readonly level: number;
  readonly msg: string;
}

/** @param severity the syslog severity, if the line is a journal entry */
export function readTextLine(line: string, severity: unknown): TextLine {
  const [, time, level = '', msg] = CASSANDRA_LINE.exec(line) ?? [];
  if (msg !== undefined) return { time, level: LEVEL_BY_UPPERCASE_NAME.get(level) ?? LEVELS.info, msg };
  return { level: LEVEL_BY_SEVERITY[Number(fieldText(severity))] ?? LEVELS.info, msg: line };
}

/** Converts a journal timestamp from µs to ms since the epoch. */
export function timeOfJournal(microseconds: unknown): number | undefined {
  return /^\d{13,17}$/.test(fieldText(microseconds)) ? Math.floor(Number(microseconds) / 1000) : undefined;
}

/** Parses a log file's creation time from its name. */
export function timeOfSegment(file: unknown): number | undefined {
  const [, year, month, day, hours, minutes, seconds, ms] = FILE_NAME_TIME.exec(fieldText(file)) ?? [];
  if (year === undefined) return undefined;
  const time = Date.parse(`${year}-${month}-${day}T${hours}:${minutes}:${seconds}.${ms}Z`);
  return Number.isNaN(time) ? undefined : time;
}

export function isLogObject(value: unknown): value is LogObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
