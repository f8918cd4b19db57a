/** A minimal OpenSearch client for bulk indexing and for checking the index template. */

import { createHash } from 'node:crypto';
import { Pool } from 'undici';
import * as z from 'zod';
import { LINES_INDEX } from '../../../platform/log-fields.ts';
import type { SignRequest } from '../aws-requests.ts';
import type { ArrivedFrame } from '../queue/record.ts';

/** The response has an item per line, so `filter_path` limits it to the fields in use. */
const BULK_PATH = '/_bulk?filter_path=items.*.status,items.*.error.type,items.*.error.reason';
const MAX_RESPONSE_BYTES = 2 ** 25;
const REQUEST_TIMEOUT_MS = 60_000;

const bulkResponseSchema = z.object({
  items: z.array(
    z.object({
      create: z.object({
        status: z.number(),
        error: z.object({ type: z.string(), reason: z.string().optional() }).optional(),
      }),
    }),
  ),
});

export interface LineToStore {
  readonly id: string;
  readonly writtenAt: number;
  /** The document as JSON. */
  readonly text: string;
  /** The frame that the document was built from. */
  readonly source: ArrivedFrame;
}

export interface BulkItemResult {
  readonly status: number;
  readonly error?: { readonly type: string; readonly reason?: string | undefined } | undefined;
  /** True if the status applies to the whole request, and so may be unrelated to this line. */
  readonly isOfRequest?: boolean;
}

type BulkOutcome =
  /** One result per line, in request order. */
  | { readonly outcome: 'answered'; readonly items: readonly BulkItemResult[] }
  /**
   * The entire request was rejected as too large or malformed. The cause may be one of its lines or a problem in
   * OpenSearch.
   */
  | { readonly outcome: 'refused'; readonly statusCode: number }
  /** The lines may or may not have been stored. */
  | { readonly outcome: 'unavailable'; readonly cause: unknown };

export interface SearchClient {
  /** Indexes each line in its daily index, unless its id already exists. */
  add(lines: readonly LineToStore[]): Promise<BulkOutcome>;
  /** Checks whether the index template exists. @throws unless OpenSearch responds with 200 or 404 */
  hasTemplate(): Promise<boolean>;
  /** Aborts requests in flight. */
  close(): Promise<void>;
}

/** @param options.sign if undefined, requests are sent unsigned */
export function createSearchClient(options: {
  readonly url: string;
  readonly sign: SignRequest | undefined;
  readonly connectionsMax: number;
  /** @default 60 s */
  readonly requestTimeoutMs?: number;
}): SearchClient {
  const { url, sign, connectionsMax, requestTimeoutMs = REQUEST_TIMEOUT_MS } = options;
  const limits = {
    headersTimeout: requestTimeoutMs,
    bodyTimeout: requestTimeoutMs,
    maxResponseSize: MAX_RESPONSE_BYTES,
  };
  const pool = new Pool(new URL(url).origin, { connections: connectionsMax, pipelining: 1, ...limits });

  const send = async (method: 'GET' | 'POST', path: string, body: string) => {
    const target = new URL(url + path);
    const headers: Readonly<Record<string, string>> = body === '' ? {} : { 'content-type': 'application/x-ndjson' };
    const signed = await sign?.({ method, url: target, headers, bodyHash: hashOf(body) });
    return pool.request({
      method,
      path: target.pathname + target.search,
      headers: signed ?? headers,
      body: body === '' ? null : body,
    });
  };

  return {
    add: async (lines) => {
      try {
        const response = await send('POST', BULK_PATH, lines.map(bulkEntry).join(''));
        const { statusCode } = response;
        if (statusCode === 200) {
          const { items } = bulkResponseSchema.parse(await response.body.json());
          if (items.length === lines.length) return { outcome: 'answered', items: items.map(({ create }) => create) };
          throw new Error(`OpenSearch returned results for ${items.length} of ${lines.length} lines`);
        }
        await response.body.dump();
        if (statusCode === 400 || statusCode === 413) return { outcome: 'refused', statusCode };
        throw new Error(`OpenSearch responded with status ${statusCode}`);
      } catch (cause) {
        return { outcome: 'unavailable', cause };
      }
    },
    hasTemplate: async () => {
      const { statusCode, body } = await send('GET', `/_index_template/${LINES_INDEX}`, '');
      await body.dump();
      if (statusCode !== 200 && statusCode !== 404) throw new Error(`OpenSearch responded with status ${statusCode}`);
      return statusCode === 200;
    },
    close: () => pool.destroy(),
  };
}

function bulkEntry({ id, writtenAt, text }: LineToStore): string {
  const day = new Date(writtenAt).toISOString().slice(0, 10).replaceAll('-', '.');
  return `{"create":{"_index":"${LINES_INDEX}-${day}","_id":${JSON.stringify(id)}}}\n${text}\n`;
}

function hashOf(body: string): string {
  return createHash('sha256').update(body).digest('hex');
}
