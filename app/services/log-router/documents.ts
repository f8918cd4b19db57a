/**
 * Converts frames (one log line each) from the instances' log agents into documents for OpenSearch and the S3 archive.
 */

import { createHash } from 'node:crypto';
import {
  type LogObject,
  readJsonLine,
  readTextLine,
  timeOfJournal,
  timeOfSegment,
} from '../../platform/log/log-lines.ts';
import type { ArrivedFrame } from './queue/record.ts';

/** OpenSearch rejects longer ids. */
const ID_CHARACTERS_MAX = 256;
const ID_BYTES_MAX = 512;
/** Timestamps outside this range are treated as invalid, because they might not be indexable as dates. */
const TIME_MIN = Date.UTC(2000);
const TIME_MAX = Date.UTC(2100);

export interface LineDocument {
  /** Stable across resends, so that duplicates can be detected. */
  readonly id: string;
  /** When the line was written, in ms since the epoch. */
  readonly writtenAt: number;
  /** The document's JSON fields. */
  readonly members: LogObject;
}

/**
 * Parses a frame: an agent's JSON envelope around a JSON or plain-text line. A malformed frame is kept as the
 * document's message.
 */
export function toLogDocument({ frame, arrivedAt }: ArrivedFrame): LineDocument {
  const text = frame.toString('utf8').trimEnd();
  const envelope = readJsonLine(text);
  if (envelope === undefined || typeof envelope['line'] !== 'string') {
    // The sender is unknown, so only the arrival time distinguishes identical frames.
    return buildDocument({ msg: text }, { id: hashOf([arrivedAt, text]), writtenAt: arrivedAt });
  }
  const { line, at, ...origin } = envelope;
  const fields = readJsonLine(line);
  if (fields === undefined) return textToDocument(line, { origin, at, arrivedAt });
  const { id, time } = fields;
  // Use the line's own id only if the line comes from a log file (`at` is undefined). Third-party programs write to the
  // systemd journal, and their ids may not be globally unique.
  const hasId = at === undefined && isUsableId(id);
  return buildDocument(
    { ...fields, ...origin },
    {
      id: hasId ? id : deriveId(line, { origin, at }),
      writtenAt: parseTime(time) ?? fallbackTime({ origin, at, arrivedAt }),
    },
  );
}

function isUsableId(id: unknown): id is string {
  return typeof id === 'string' && id !== '' && id.length <= ID_CHARACTERS_MAX && Buffer.byteLength(id) <= ID_BYTES_MAX;
}

interface LineSource {
  /** The envelope's other fields, such as the instance (`machine`), file and offset. */
  readonly origin: LogObject;
  /** Timestamp of a systemd journal entry, in µs since the epoch. Undefined for a line from a log file. */
  readonly at: unknown;
}

function textToDocument(
  line: string,
  { arrivedAt, ...source }: LineSource & { readonly arrivedAt: number },
): LineDocument {
  const { time, ...fields } = readTextLine(line, source.origin['severity']);
  const writtenAt = parseTime(time) ?? fallbackTime({ ...source, arrivedAt });
  return buildDocument({ ...fields, ...source.origin }, { id: deriveId(line, source), writtenAt });
}

/**
 * Returns a timestamp for a line that contains none. A resent line must get the same timestamp, so the arrival time is
 * the last resort.
 */
function fallbackTime({ origin, at, arrivedAt }: LineSource & { readonly arrivedAt: number }): number {
  return timeOfJournal(at) ?? timeOfSegment(origin['file']) ?? arrivedAt;
}

function buildDocument(fields: LogObject, { id, writtenAt }: Pick<LineDocument, 'id' | 'writtenAt'>): LineDocument {
  return { id, writtenAt, members: { ...fields, time: new Date(writtenAt).toISOString(), id } };
}

/** Derives a unique id from a line's file and offset, or from a journal entry's boot id and timestamp. */
function deriveId(line: string, { origin, at }: LineSource): string {
  const { machine, file, offset, boot } = origin;
  return hashOf(at === undefined ? [machine, file, offset, line] : [machine, boot, at, line]);
}

function hashOf(parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('base64url');
}

function parseTime(value: unknown): number | undefined {
  if (typeof value !== 'string' && typeof value !== 'number') return undefined;
  const time = new Date(value).getTime();
  return time >= TIME_MIN && time < TIME_MAX ? time : undefined;
}
