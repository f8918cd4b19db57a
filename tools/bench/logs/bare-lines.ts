/**
 * The baseline worker of the `logs.throughput` benchmark. It appends log lines to a file and bulk-indexes them in
 * OpenSearch. Unlike the log router, it does not receive, parse or reread the lines.
 */

import { open } from 'node:fs/promises';
import { Pool } from 'undici';
import { handleParentRequests } from '../parent-requests.ts';
import { generateLines } from './sample-lines.ts';

export interface LogBaselineWork {
  readonly file: string;
  readonly searchUrl: string;
  readonly lines: number;
}

/** Roughly the router's batch sizes for writing and for indexing. */
const WRITE_LINES = 128;
const BULK_LINES = 2000;
const CONCURRENT_REQUESTS = 4;

let pool: Pool | undefined;

handleParentRequests(async ({ file, searchUrl, lines }: LogBaselineWork) => {
  pool ??= new Pool(searchUrl, { connections: CONCURRENT_REQUESTS, pipelining: 1 });
  const entries = generateLines('bare', lines).map(({ id, text }) => ({
    text: `${text}\n`,
    bulkEntry: `{"create":{"_index":"picl-idp-lines-2026.12.22","_id":"${id}"}}\n${text}\n`,
  }));
  const startedAt = performance.now();
  await Promise.all([appendAll(file, entries), sendAll(pool, entries)]);
  return { perSecond: (1000 * lines) / (performance.now() - startedAt) };
});

type Entries = readonly { readonly text: string; readonly bulkEntry: string }[];

async function appendAll(path: string, entries: Entries): Promise<void> {
  const file = await open(path, 'a');
  for (let start = 0; start < entries.length; start += WRITE_LINES) {
    const batch = entries.slice(start, start + WRITE_LINES);
    await file.write(batch.map(({ text }) => text).join(''));
  }
  await file.close();
}

async function sendAll(openSearch: Pool, entries: Entries): Promise<void> {
  let start = 0;
  const send = async () => {
    while (start < entries.length) {
      const body = entries.slice(start, start + BULK_LINES).map(({ bulkEntry }) => bulkEntry);
      start += BULK_LINES;
      const response = await openSearch.request({ method: 'POST', path: '/_bulk', body: body.join('') });
      await response.body.json();
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_REQUESTS }, send));
}
