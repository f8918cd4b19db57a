/** Finds, counts and follows log lines in OpenSearch, for `picl-idp logs find` and `picl-idp logs tail`. */

import { setTimeout as wait } from 'node:timers/promises';
import * as z from 'zod';
import { type Criteria, toOpenSearchQuery } from '../../app/cli/log-search/criteria.ts';
import type { Line } from '../../app/cli/log-search/line.ts';
import type { FoundLines, LineSource } from '../../app/cli/log-search/source.ts';
import { LINES_INDEX } from '../../app/platform/log-fields.ts';
import type { SearchConnection } from './connection.ts';

const POLL_INTERVAL_MS = 2000;
/** How far back `tail` polls for late lines. Lines that arrive later than this appear only in `find`. */
const LOOKBACK_MS = 120_000;
/** OpenSearch's maximum result window. */
const LINES_MAX = 10_000;
/** A missing index gives an empty result instead of an error. */
const SEARCH_PATH = `/${LINES_INDEX}/_search?ignore_unavailable=true`;

const hitsSchema = z.object({
  hits: z.object({
    total: z.object({ value: z.number() }),
    hits: z.array(z.object({ _id: z.string(), _source: z.looseObject({ time: z.string() }) })),
  }),
});

const countsSchema = z.object({
  // Absent if there is no index.
  aggregations: z
    .object({
      values: z.object({
        buckets: z.array(
          z.object({
            key: z.union([z.string(), z.number()]),
            // Set for booleans and dates.
            key_as_string: z.string().optional(),
            doc_count: z.number(),
          }),
        ),
      }),
    })
    .optional(),
});

export function createOpenSearchLineSource({ call, close }: SearchConnection): LineSource {
  const find = async (criteria: Criteria, linesMax: number): Promise<FoundLines> => {
    const body = {
      query: toOpenSearchQuery(criteria),
      size: linesMax,
      track_total_hits: true,
      // The file offset breaks ties between equal timestamps.
      sort: [{ time: 'desc' }, { offset: { order: 'desc', unmapped_type: 'long' } }],
    };
    const { hits } = hitsSchema.parse((await call('POST', SEARCH_PATH, { body })).body);
    const lines = hits.hits.map(({ _source: fields }) => toLogLine(fields)).reverse();
    return { lines, total: hits.total.value };
  };
  return {
    find,
    count: async (criteria, { field, valuesMax }) => {
      const aggs = { values: { terms: { field, size: valuesMax } } };
      const { body } = await call('POST', SEARCH_PATH, { body: { query: toOpenSearchQuery(criteria), size: 0, aggs } });
      const buckets = countsSchema.parse(body).aggregations?.values.buckets ?? [];
      return buckets.map(({ key, key_as_string: text = String(key), doc_count: lines }) => ({ value: text, lines }));
    },
    newestAt: async (values) => (await find({ values, levelMin: 0, since: 0 }, 1)).lines[0]?.writtenAt,
    follow: (criteria, signal) => follow(find, criteria, signal),
    close,
  };
}

function toLogLine(fields: Readonly<Record<string, unknown>> & { readonly time: string }): Line {
  return { writtenAt: Date.parse(fields.time), text: JSON.stringify(fields), fields };
}

async function* follow(
  find: LineSource['find'],
  criteria: Criteria,
  signal: AbortSignal,
): AsyncGenerator<readonly Line[]> {
  /** Timestamps of the lines already yielded, for deduplication. The key is the line's text, which includes its id. */
  const yielded = new Map<string, number>();
  let { since } = criteria;
  while (!signal.aborted) {
    const { lines } = await find({ ...criteria, since }, LINES_MAX);
    const newLines = lines.filter(({ text }) => !yielded.has(text));
    for (const { text, writtenAt } of newLines) yielded.set(text, writtenAt);
    if (newLines.length > 0) yield newLines;
    since = Math.max(since, Date.now() - LOOKBACK_MS);
    for (const [text, writtenAt] of yielded) if (writtenAt < since) yielded.delete(text);
    await wait(POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
  }
}
