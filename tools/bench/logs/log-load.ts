/**
 * A worker for the `logs.throughput` benchmark. It simulates both sides of the log router: the agents that send lines,
 * and an OpenSearch that accepts every line.
 */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { envelope, type LogIdentities, openSender } from '../../../test/app/services/log-router/line-sender.ts';
import { handleParentRequests } from '../parent-requests.ts';
import { makeLines } from './sample-lines.ts';

export interface LogLoad {
  readonly port: number;
  readonly identities: LogIdentities;
  /** The number of lines to send. With 0, the worker only returns the URL of its fake OpenSearch. */
  readonly lines: number;
}

export interface LogLoadReport {
  readonly searchUrl: string;
  /** Lines per second, from the first line sent to the last line indexed. */
  readonly perSecond: number;
}

const SENDERS = 8;
/** The maximum number of unacknowledged lines per sender. Real agents use the same RELP window. */
const WINDOW_LINES = 128;
const LINE_END = 10;
const STORED = '{"create":{"status":201}}';

let found = 0;
let onFound = () => undefined as unknown;
let loads = 0;

const search = createServer((request, response) => {
  let rows = 0;
  request.on('data', (bytes: Buffer) => {
    for (let at = bytes.indexOf(LINE_END); at !== -1; at = bytes.indexOf(LINE_END, at + 1)) rows += 1;
  });
  request.on('end', () => {
    // A bulk request has two lines per document: the action and the source.
    found += rows / 2;
    response.end(`{"items":[${Array(rows / 2).fill(STORED)}]}`);
    onFound();
  });
});
await new Promise<void>((resolve) => search.listen(0, '127.0.0.1', resolve));
const searchUrl = `http://127.0.0.1:${(search.address() as AddressInfo).port}`;

handleParentRequests(async ({ port, identities, lines }: LogLoad): Promise<LogLoadReport> => {
  if (lines === 0) return { searchUrl, perSecond: 0 };
  loads += 1;
  const made = makeLines(`load${loads}`, lines).map(({ text }) => envelope(JSON.parse(text)));
  const senders = await Promise.all(Array.from({ length: SENDERS }, () => openSender(port, identities)));
  const allFound = foundAfter(lines);
  const startedAt = performance.now();
  let sent = 0;
  for (const sender of senders) {
    let own = 0;
    const sendMore = () => {
      const count = Math.min(WINDOW_LINES - (own - sender.acknowledged()), made.length - sent);
      if (count <= 0) return;
      sender.send(made.slice(sent, sent + count));
      own += count;
      sent += count;
    };
    sender.socket.on('data', sendMore);
    sendMore();
  }
  await allFound;
  const perSecond = (1000 * lines) / (performance.now() - startedAt);
  for (const { socket } of senders) socket.destroy();
  return { searchUrl, perSecond };
});

/** Resolves after this many more lines have been indexed. */
function foundAfter(lines: number): Promise<void> {
  const wanted = found + lines;
  return new Promise((resolve) => {
    onFound = () => found >= wanted && resolve();
  });
}
