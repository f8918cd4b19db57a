/** One IP address in the failover connection pool, with its connections, health state and health probe. */

import { type buildConnector, Client, Pool } from 'undici';
import { Exchange, type ExchangeResult, isFromService, isResponse } from './exchange.ts';

export interface AddressOptions {
  /** The service's origin. It determines the Host header and the name that the certificate must match. */
  readonly origin: string;
  readonly port: string;
  readonly connect: buildConnector.connector;
  readonly connections: number;
  readonly responseBytesMax: number;
  readonly probeTimeoutMs: number;
  /** Called when a probe ends, with the error if it failed. */
  readonly onProbed: (address: Address, error: Error | undefined) => void;
}

/**
 * The idle timeout of a connection. It is below the load balancer's 60 s, so that no request is written to a connection
 * that the load balancer is closing.
 */
const KEEP_ALIVE_MS = 50_000;
/** The health probe's path, which is cheap for every service. Any response from the service counts as success. */
const PROBE_PATH = '/__lbheartbeat__';

export class Address {
  readonly ip: string;
  isHealthy = true;
  inFlight = 0;
  /** When the service last responded through this address, by `performance.now()`. */
  respondedAt = Number.NEGATIVE_INFINITY;
  pool: Pool;
  readonly #options: AddressOptions;
  readonly #clientOptions: Client.Options;
  /** Probes have their own connection, so that they never wait behind slow requests. */
  #probeClient: Client | undefined;
  #probeTimer: NodeJS.Timeout | undefined;

  constructor(ip: string, options: AddressOptions) {
    const { connect, port, responseBytesMax } = options;
    this.ip = ip;
    this.#options = options;
    this.#clientOptions = {
      allowH2: false,
      pipelining: 1,
      // Disable undici's timeouts, because each request and probe already has a deadline.
      headersTimeout: 0,
      bodyTimeout: 0,
      maxResponseSize: responseBytesMax,
      keepAliveTimeout: KEEP_ALIVE_MS,
      keepAliveMaxTimeout: KEEP_ALIVE_MS,
      connect: (target, callback) => connect({ ...target, hostname: ip, port }, callback),
    };
    this.pool = this.#openPool();
  }

  get isProbing(): boolean {
    return this.#probeTimer !== undefined;
  }

  /** Starts a probe, unless one is running. */
  probe(): void {
    if (this.isProbing) return;
    const { origin, probeTimeoutMs, onProbed } = this.#options;
    const startedAt = performance.now();
    const finishProbe = (result: ExchangeResult) => {
      if (this.#probeTimer !== timer) return;
      clearTimeout(timer);
      this.#probeTimer = undefined;
      if (isFromService(result)) this.respondedAt = performance.now();
      else this.#closeProbeClient();
      const error = isResponse(result) ? new Error(`${PROBE_PATH} returned ${result.statusCode}`) : result;
      // The probe also passes if any other request got a response meanwhile. The load balancer may have routed only the
      // probe to a failed target.
      onProbed(this, this.respondedAt >= startedAt ? undefined : error);
    };
    // If the event loop was blocked, the response may already be in the socket buffer. `setImmediate` lets Node read it
    // before the probe fails.
    const onTimeout = () =>
      setImmediate(finishProbe, new Error(`no response to ${PROBE_PATH} within ${probeTimeoutMs} ms`));
    const timer = setTimeout(onTimeout, probeTimeoutMs);
    this.#probeTimer = timer;
    this.#probeClient ??= new Client(origin, this.#clientOptions);
    this.#probeClient.dispatch({ method: 'GET', path: PROBE_PATH }, new Exchange(finishProbe));
  }

  /**
   * Closes idle connections now, and the others when their requests end. Later requests open new connections.
   * @returns the pool that is closing.
   */
  closeConnections(): Pool {
    clearTimeout(this.#probeTimer);
    this.#probeTimer = undefined;
    this.#closeProbeClient();
    const closing = this.pool;
    void closing.close();
    this.pool = this.#openPool();
    return closing;
  }

  #openPool(): Pool {
    return new Pool(this.#options.origin, { ...this.#clientOptions, connections: this.#options.connections });
  }

  #closeProbeClient(): void {
    void this.#probeClient?.destroy();
    this.#probeClient = undefined;
  }
}
