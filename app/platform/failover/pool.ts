/**
 * An HTTP/1.1 connection pool that fails over between the IP addresses of one host name, such as a load balancer's. It
 * uses health probes to detect an address that silently drops packets.
 * This file holds the options and connects two parts: the `AddressSet` knows which addresses are healthy, and the
 * `RequestScheduler` queues, sends and retries requests.
 * undici's BalancedPool and its DNS and retry interceptors are not enough: they react only to errors, and use real
 * requests to test whether an address has recovered.
 */

import { lookup } from 'node:dns/promises';
import { buildConnector } from 'undici';
import { withoutBrackets } from '../http/addresses.ts';
import { type AddressEvent, type AddressSet, createAddressSet } from './address-set.ts';
import type { BufferedResponse } from './exchange.ts';
import { type FailoverRequest, RequestScheduler } from './request-scheduler.ts';

export interface FailoverPoolOptions {
  /** The service's URL. Its host is used for the Host header, TLS SNI and certificate validation. */
  readonly url: string;
  /**
   * The maximum number of in-flight requests across all addresses. Further requests wait in a FIFO queue until their
   * deadline. The caller must bound that queue.
   */
  readonly connections: number;
  /** The timeout of a request, including queueing, all attempts and the response body. */
  readonly timeoutMs: number;
  /** The name or address to connect to. @default the URL's host and port */
  readonly connectTo?: { readonly host: string; readonly port?: number | undefined } | undefined;
  /** PEM certificates that replace the default CAs. */
  readonly ca?: readonly string[] | undefined;
  /** @default 1 MiB */
  readonly responseBytesMax?: number;
  /**
   * If an idempotent request has no response after this time, it is also sent to another address. @default a third of
   * `timeoutMs`
   */
  readonly hedgeAfterMs?: number;
  /**
   * The timeout of a health probe. An address is probed when it has a pending request and has been silent for half of
   * this time. @default 1000
   */
  readonly probeTimeoutMs?: number;
  /**
   * The interval between probes of an unhealthy address. It is also how long a response counts as evidence that an
   * address is healthy. @default 1000
   */
  readonly probeIntervalMs?: number;
  /** @default the system's resolver */
  readonly resolve?: (hostname: string) => Promise<readonly string[]>;
  readonly onAddressEvent?: (event: AddressEvent) => void;
  /** Called whenever a request that was already sent is sent again. */
  readonly onRetry?: () => void;
}

export interface FailoverPool {
  /** Resolves for any status code. Rejects with the last attempt's error, or with RequestTimedOut. */
  request(request: FailoverRequest): Promise<BufferedResponse>;
  /** Rejects all pending requests, and closes all connections. */
  close(): Promise<void>;
}

/** The kernel probes a connection that is idle for this long, and closes it after ten seconds without a reply. */
const TCP_KEEP_ALIVE_MS = 3000;

export function createFailoverPool(options: FailoverPoolOptions): FailoverPool {
  const { connections, timeoutMs, connectTo, ca, hedgeAfterMs = timeoutMs / 3, probeTimeoutMs = 1000 } = options;
  const url = new URL(options.url);

  // No callback runs before the first request, so they can refer to the scheduler that is created below.
  const addresses: AddressSet = createAddressSet({
    hostname: withoutBrackets(connectTo?.host ?? url.hostname),
    port: String(connectTo?.port ?? url.port),
    origin: url.origin,
    connect: buildConnector({
      allowH2: false,
      timeout: timeoutMs,
      keepAliveInitialDelay: TCP_KEEP_ALIVE_MS,
      ...(connectTo === undefined ? {} : { servername: url.hostname }),
      ...(ca === undefined ? {} : { ca: [...ca] }),
    }),
    connections,
    responseBytesMax: options.responseBytesMax ?? 1_048_576,
    probeTimeoutMs,
    probeIntervalMs: options.probeIntervalMs ?? 1000,
    resolve: options.resolve ?? resolveWithSystem,
    onEvent: (event) => options.onAddressEvent?.(event),
    onLost: (address) => scheduler.failOver(address),
    onChange: () => scheduler.startQueuedCalls(),
    onUnresolved: (error) => scheduler.rejectNewCalls(error),
  });
  const scheduler = new RequestScheduler(addresses, {
    host: url.host,
    connections,
    timeoutMs,
    hedgeAfterMs,
    probeAfterMs: probeTimeoutMs / 2,
    onRetry: options.onRetry,
  });

  return {
    request: (request) => scheduler.submit(request),
    close: async () => {
      scheduler.close();
      await addresses.close();
    },
  };
}

async function resolveWithSystem(hostname: string): Promise<readonly string[]> {
  return (await lookup(hostname, { all: true })).map(({ address }) => address);
}
