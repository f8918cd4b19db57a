/**
 * A worker for the `logs.throughput` benchmark. It simulates both sides of the log router: the agents that send lines,
 * and an OpenSearch that accepts every line.
 */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { envelope, type LogIdentities, openSender } from '../../rigs/line-sender.ts';
import { handleParentRequests } from '../parent-requests.ts';
import { generateLines } from './sample-lines.ts';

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
const NEWLINE_BYTE = 10;
const CREATED_ITEM = '{"create":{"status":201}}';

let indexedCount = 0;
let onIndexed = () => undefined as unknown;
let runCount = 0;

const fakeOpenSearch = createServer((request, response) => {
  let bodyLines = 0;
  request.on('data', (bytes: Buffer) => {
    for (let offset = bytes.indexOf(NEWLINE_BYTE); offset !== -1; offset = bytes.indexOf(NEWLINE_BYTE, offset + 1))
      bodyLines += 1;
  });
  request.on('end', () => {
    // A bulk request has two lines per document: the action and the source.
    indexedCount += bodyLines / 2;
    response.end(`{"items":[${Array(bodyLines / 2).fill(CREATED_ITEM)}]}`);
    onIndexed();
  });
});
await new Promise<void>((resolve) => fakeOpenSearch.listen(0, '127.0.0.1', resolve));
const searchUrl = `http://127.0.0.1:${(fakeOpenSearch.address() as AddressInfo).port}`;

handleParentRequests(async ({ port, identities, lines }: LogLoad): Promise<LogLoadReport> => {
  if (lines === 0) return { searchUrl, perSecond: 0 };
  runCount += 1;
  const messages = generateLines(`load${runCount}`, lines).map(({ text }) => envelope(JSON.parse(text)));
  const senders = await Promise.all(Array.from({ length: SENDERS }, () => openSender(port, identities)));
  const allIndexed = waitForIndexed(lines);
  const startedAt = performance.now();
  let totalSent = 0;
  for (const sender of senders) {
    let sentBySender = 0;
    const sendMore = () => {
      const count = Math.min(WINDOW_LINES - (sentBySender - sender.acknowledged()), messages.length - totalSent);
      if (count <= 0) return;
      sender.send(messages.slice(totalSent, totalSent + count));
      sentBySender += count;
      totalSent += count;
    };
    sender.socket.on('data', sendMore);
    sendMore();
  }
  await allIndexed;
  const perSecond = (1000 * lines) / (performance.now() - startedAt);
  for (const { socket } of senders) socket.destroy();
  return { searchUrl, perSecond };
});

/** Resolves after this many more lines have been indexed. */
function waitForIndexed(lines: number): Promise<void> {
  const targetCount = indexedCount + lines;
  return new Promise((resolve) => {
    onIndexed = () => indexedCount >= targetCount && resolve();
  });
}
