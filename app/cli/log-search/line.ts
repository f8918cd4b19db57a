/** The type of a log search result, and its formatting for a terminal. */

import { fieldText, isLogObject, LEVELS, type LogObject } from '../../platform/log/log-lines.ts';
import { escapeForTerminal } from '../../platform/terminal/terminal-text.ts';

export interface Line {
  /** ms since the epoch */
  readonly writtenAt: number;
  /** The raw line from the file or from OpenSearch. */
  readonly text: string;
  /** The parsed fields of the line. */
  readonly fields: LogObject;
}

/** The printed label of each numeric log level. The `info` level has no label. */
const LEVEL_NAMES = new Map(
  Object.entries(LEVELS).map(([name, level]) => [String(level), name === 'info' ? undefined : name.toUpperCase()]),
);
/** Fields omitted from the `name=value` list: those printed separately, and origin metadata. */
const OMITTED_FIELDS = [
  'time',
  'role',
  'service',
  'level',
  'msg',
  'err',
  'id',
  'pid',
  'release',
  'file',
  'offset',
  'boot',
  'severity',
];
/** ASCII controls and line separators, which become a space. Other controls are escaped. */
const SEPARATORS = /[[\p{Cc}&&\p{ASCII}]\p{Zl}\p{Zp}]+/gv;

/** Formats a line as time (UTC), role, level (except `info`), message and fields. */
export function formatLogLine({ writtenAt, fields }: Line): string {
  const { role, service, level, msg, err } = fields;
  const time = new Date(writtenAt).toISOString().replace('T', ' ').replace('Z', '');
  const extraFields = Object.entries(fields).filter(
    ([name, value]) => !OMITTED_FIELDS.includes(name) && value !== null,
  );
  const parts = [
    time,
    role ?? service ?? '-',
    LEVEL_NAMES.get(fieldText(level)),
    msg ?? '',
    ...extraFields.map(([name, value]) => `${name}=${formatValue(value)}`),
    err === undefined ? undefined : `err=${formatValue(formatError(err))}`,
  ];
  return sanitizeForTerminal(
    parts
      .filter((part) => part !== undefined && part !== '')
      .map(fieldText)
      .join(' '),
  );
}

export function sanitizeForTerminal(text: string): string {
  return escapeForTerminal(text.replace(SEPARATORS, ' '));
}

function formatValue(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return /[\s"]/.test(text) && typeof value === 'string' ? JSON.stringify(text) : text;
}

/** Formats an error without its stack trace. `--json` shows the stack. */
function formatError(err: unknown): unknown {
  if (typeof err !== 'object' || err === null) return err;
  const { type, message, code }: { type?: unknown; message?: unknown; code?: unknown } = err;
  return `${fieldText(type)}: ${fieldText(message)}${code === undefined ? '' : ` (${fieldText(code)})`}`;
}

/** Returns the value at a dotted field path. */
export function valueAt(fields: LogObject, field: string): unknown {
  return field
    .split('.')
    .reduce<unknown>(
      (value, name) => (isLogObject(value) && Object.hasOwn(value, name) ? value[name] : undefined),
      fields,
    );
}
