/** The benchmarks' load generator: a worker process that sends signed requests and reports throughput and latency. */

import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { build } from 'hdr-histogram-js';
import { writeHawkHeader } from '../../app/platform/hawk/header.ts';
import { hawkMac, hawkPayloadHash } from '../../app/platform/hawk/mac.ts';
import { handleParentRequests } from './parent-requests.ts';

export interface Load {
  readonly url: string;
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly body?: string | undefined;
  /** Hawk credentials, used round-robin. */
  readonly signers: readonly { readonly id: string; readonly key: string }[];
  /** Pre-signed requests to use round-robin instead of `signers`. */
  readonly ready?: readonly PresignedRequest[] | undefined;
  readonly connections: number;
  /** How long to send requests. */
  readonly ms: number;
  /** Requests per second. If unset, each connection sends its next request as soon as it has a response. */
  readonly rate?: number | undefined;
  /** Opens all connections, then sends a single request on each at the same time. */
  readonly once?: boolean | undefined;
}

export interface PresignedRequest {
  /** Raw header lines, each ending in CRLF. */
  readonly headers: string;
  /** @default the load's `method` */
  readonly method?: Load['method'];
  /** @default the load's `path` */
  readonly path?: string;
  readonly body?: string;
}

export interface LoadReport {
  readonly perSecond: number;
  /** The number of responses received. */
  readonly answered: number;
  /** Response counts by status code. A 503 that lacks Retry-After is counted as `503 without retry-after`. */
  readonly statuses: Readonly<Record<string, number>>;
  /** Latency in ms, from a request's scheduled time to its complete response. */
  readonly p50: number;
  readonly p99: number;
}

const CONTENT_TYPE = 'application/json';

handleParentRequests(runLoad);

async function runLoad(load: Load): Promise<LoadReport> {
  const { hostname, port } = new URL(load.url);
  const signers = load.signers.map(({ id, key }) => ({ id, key: Buffer.from(key, 'hex') }));
  const hash = load.body === undefined ? undefined : hawkPayloadHash(CONTENT_TYPE, load.body);
  let requestCount = 0;
  const nextRequest = () => {
    const signer = signers[requestCount % signers.length];
    requestCount += 1;
    const presigned = load.ready?.[requestCount % load.ready.length];
    const { headers = '', method = load.method, path = load.path, body = load.body } = presigned ?? {};
    const authHeaders = signer === undefined ? headers : hawkHeader(signer);
    const contentHeaders =
      body === undefined ? '' : `content-type: ${CONTENT_TYPE}\r\ncontent-length: ${Buffer.byteLength(body)}\r\n`;
    return `${method} ${path} HTTP/1.1\r\nhost: ${hostname}:${port}\r\n${authHeaders}${contentHeaders}\r\n${body ?? ''}`;
  };
  const hawkHeader = ({ id, key }: (typeof signers)[number]) => {
    const ts = Math.floor(Date.now() / 1000);
    const nonce = randomBytes(6).toString('base64url');
    const mac = hawkMac(key, { ts, nonce, method: load.method, resource: load.path, host: hostname, port, hash });
    return `authorization: ${writeHawkHeader({ id, ts, nonce, hash, mac })}\r\n`;
  };

  // Latencies are recorded in microseconds.
  const histogram = build({ lowestDiscernibleValue: 1, highestTrackableValue: 120_000_000 });
  const statuses: Record<string, number> = {};
  let responseCount = 0;
  const sockets = await Promise.all(Array.from({ length: load.connections }, () => openSocket(hostname, Number(port))));
  const startedAt = performance.now();
  const endsAt = startedAt + load.ms;
  let scheduledAt = startedAt;
  const nextSendTime = () => {
    if (load.rate === undefined) return performance.now();
    scheduledAt += 1000 / load.rate;
    return scheduledAt;
  };

  const connections = sockets.map(async (socket) => {
    const readResponse = createResponseReader(socket);
    for (let sent = 0; !(load.once === true && sent > 0); sent += 1) {
      const sendAt = nextSendTime();
      // Always send at least one request, even in a short run on a busy host.
      if (sent > 0 && sendAt >= endsAt) break;
      const delayMs = sendAt - performance.now();
      if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
      socket.write(nextRequest());
      const status = await readResponse();
      histogram.recordValue(Math.max(1, Math.round(1000 * (performance.now() - sendAt))));
      statuses[status] = (statuses[status] ?? 0) + 1;
      responseCount += 1;
    }
    socket.destroy();
  });
  await Promise.all(connections);
  const seconds = (performance.now() - startedAt) / 1000;
  return {
    perSecond: responseCount / seconds,
    answered: responseCount,
    statuses,
    p50: histogram.getValueAtPercentile(50) / 1000,
    p99: histogram.getValueAtPercentile(99) / 1000,
  };
}

function openSocket(host: string, port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, noDelay: true }, () => resolve(socket));
    socket.once('error', reject);
  });
}

/** Returns a function that reads the next response, framed by Content-Length, and resolves to its status code. */
function createResponseReader(socket: Socket): () => Promise<string> {
  let buffered = '';
  let pendingRead: { resolve: (status: string) => void; reject: (error: Error) => void } | undefined;
  const resolveIfComplete = () => {
    const headersEnd = buffered.indexOf('\r\n\r\n');
    if (headersEnd < 0 || pendingRead === undefined) return;
    const head = buffered.slice(0, headersEnd);
    const length = Number(/content-length: (\d+)/i.exec(head)?.[1] ?? 0);
    const end = headersEnd + 4 + length;
    if (buffered.length < end) return;
    buffered = buffered.slice(end);
    const { resolve } = pendingRead;
    pendingRead = undefined;
    // The status code follows "HTTP/1.1 ".
    const status = head.slice(9, 12);
    resolve(status === '503' && !/^retry-after: \d+$/im.test(head) ? '503 without retry-after' : status);
  };
  // With latin1, string lengths equal byte counts.
  socket.setEncoding('latin1').on('data', (text: string) => {
    buffered += text;
    resolveIfComplete();
  });
  socket.on('close', () => pendingRead?.reject(new Error('the connection was closed')));
  return () =>
    new Promise((resolve, reject) => {
      pendingRead = { resolve, reject };
      resolveIfComplete();
    });
}
