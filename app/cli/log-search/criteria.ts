/** Log search criteria, with equivalent implementations for local files and OpenSearch. */

import { fieldText } from '../../platform/log/log-lines.ts';
import { LINE_FIELDS, LOGGER_FIELDS } from '../../platform/log-fields.ts';
import { type Line, valueAt } from './line.ts';

export interface Criteria {
  /** Required field values, by field name. */
  readonly values: Readonly<Record<string, string>>;
  /** Minimum log level. */
  readonly levelMin: number;
  /** ms since the epoch */
  readonly since: number;
  /** Minimum duration, compared with a line's `ms` field. */
  readonly msMin?: number | undefined;
  /** Words that must all occur in the message, reason or error. */
  readonly words?: string | undefined;
}

/** The fields for full-text search. Stack traces are excluded because they contain only file and function names. */
const TEXT_FIELDS = Object.entries({ ...LOGGER_FIELDS, ...LINE_FIELDS })
  .filter(([name, { type }]) => type === 'text' && name !== 'err.stack')
  .map(([name]) => name);

/** Splits words like OpenSearch's standard analyzer. */
const WORD_SEGMENTER = new Intl.Segmenter('en', { granularity: 'word' });

export function matchesCriteria(
  { writtenAt, fields }: Line,
  { values, levelMin, since, msMin, words }: Criteria,
): boolean {
  if (writtenAt < since || !(Number(fieldText(fields['level'])) >= levelMin)) return false;
  if (msMin !== undefined && !(Number(fieldText(fields['ms'])) >= msMin)) return false;
  const hasValues = Object.entries(values).every(([field, value]) =>
    [valueAt(fields, field)].flat().map(fieldText).includes(value),
  );
  return hasValues && (words === undefined || hasWords(fields, words));
}

function hasWords(fields: Line['fields'], words: string): boolean {
  const text = TEXT_FIELDS.map((field) => [valueAt(fields, field) ?? ''].flat().map(fieldText).join('\n'))
    .join('\n')
    .toLowerCase();
  const queryWords = splitWords(words.toLowerCase());
  // Check substrings first: most lines fail here, and word segmentation is slow.
  if (!queryWords.every((word) => text.includes(word))) return false;
  const lineWords = new Set(splitWords(text));
  return queryWords.every((word) => lineWords.has(word));
}

function splitWords(text: string): readonly string[] {
  return [...WORD_SEGMENTER.segment(text)].filter(({ isWordLike }) => isWordLike).map(({ segment }) => segment);
}

/** Translates the criteria into an OpenSearch query. */
export function toOpenSearchQuery({ values, levelMin, since, msMin, words }: Criteria) {
  const filter = [
    { range: { time: { gte: since, format: 'epoch_millis' } } },
    { range: { level: { gte: levelMin } } },
    ...(msMin === undefined ? [] : [{ range: { ms: { gte: msMin } } }]),
    ...Object.entries(values).map(([field, value]) => ({ term: { [field]: { value } } })),
    ...(words === undefined
      ? []
      : [{ multi_match: { query: words, type: 'cross_fields', operator: 'and', fields: TEXT_FIELDS } }]),
  ];
  return { bool: { filter } };
}
