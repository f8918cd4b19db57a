/** A fake OpenSearch with injectable failures. Like the real one, it creates each document id only once. */

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface FakeSearch {
  readonly url: string;
  /** Stored documents, keyed by index and id. */
  readonly documents: ReadonlyMap<string, Readonly<Record<string, unknown>>>;
  /** The line count of each bulk request, including rejected ones. */
  readonly bulks: readonly number[];
  hasTemplate: boolean;
  /** The number of requests for the index template. */
  templateRequests: number;
  /** Failures to inject into the next bulk requests, in order. */
  readonly nextFailures: BulkFailure[];
  /** Bulk requests that contain this text get status 413. */
  tooLarge: string | undefined;
  /** Returns a per-item error for a document, or undefined to accept it. */
  judge: (document: string) => { readonly status: number; readonly type: string } | undefined;
  close(): void;
}

type BulkFailure =
  /** Rejects the whole request. */
  | { readonly status: number }
  /** Drops the connection before or after storing the lines. */
  | { readonly drops: 'before' | 'after' };

export async function startFakeSearch(): Promise<FakeSearch> {
  const documents = new Map<string, Readonly<Record<string, unknown>>>();
  const bulks: number[] = [];

  const create = (action: string, document: string) => {
    const refusal = search.judge(document);
    if (refusal !== undefined) return { status: refusal.status, error: { type: refusal.type, reason: 'as told' } };
    const { _index: index, _id: id } = JSON.parse(action).create;
    if (documents.has(`${index} ${id}`)) return { status: 409, error: { type: 'version_conflict_engine_exception' } };
    documents.set(`${index} ${id}`, JSON.parse(document));
    return { status: 201 };
  };

  const handleBulk = (body: string, response: ServerResponse) => {
    const rows = body.split('\n').slice(0, -1);
    bulks.push(rows.length / 2);
    const next = search.nextFailures.shift();
    if (search.tooLarge !== undefined && body.includes(search.tooLarge)) return void response.writeHead(413).end('{}');
    if (next !== undefined && 'status' in next) return void response.writeHead(next.status).end('{}');
    if (next?.drops === 'before') return void response.destroy();
    const items = rows.flatMap((row, index) =>
      index % 2 === 0 ? [{ create: create(row, rows[index + 1] ?? '') }] : [],
    );
    if (next?.drops === 'after') return void response.destroy();
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ items }));
  };

  const server = createServer(async (request, response) => {
    const body = await bodyOf(request);
    if (request.method === 'POST' && request.url?.startsWith('/_bulk') === true) return handleBulk(body, response);
    search.templateRequests += 1;
    const isKnown = request.url === '/_index_template/picl-idp-lines' && search.hasTemplate;
    response.writeHead(isKnown ? 200 : 404).end('{}');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const search: FakeSearch = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    documents,
    bulks,
    hasTemplate: true,
    templateRequests: 0,
    nextFailures: [],
    tooLarge: undefined,
    judge: () => undefined,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
  return search;
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}
