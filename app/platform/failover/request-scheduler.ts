/**
 * Queues, sends and retries the requests of the failover connection pool.
 *
 * A `Call` tracks one request until it resolves or rejects. Each `Attempt` sends that request to one address. A call
 * waits in a queue until a connection is free, and is settled by the service's first response, by a failure that cannot
 * be retried, or by its deadline.
 *
 * A request that was never sent can always move to another address. A retry is different: it repeats a request that was
 * already sent. Only idempotent requests are retried: after a failure, or in parallel if a response is slow (hedging).
 */

import type { Dispatcher } from 'undici';
import type { Address } from './address.ts';
import type { AddressSet } from './address-set.ts';
import { type BufferedResponse, Exchange, type ExchangeResult, isFromService, isResponse } from './exchange.ts';
import { RetryBudget } from './retry-budget.ts';

export interface FailoverRequest {
  readonly method: Dispatcher.HttpMethod;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | null | undefined;
  /** Whether the service may receive the request more than once, also concurrently. @default false */
  readonly idempotent?: boolean;
}

interface SchedulerOptions {
  /** The service's host, for error messages. */
  readonly host: string;
  /** The maximum number of attempts in flight. */
  readonly connections: number;
  /** The timeout of a call, including its time in the queue. */
  readonly timeoutMs: number;
  /** An idempotent request that has no response after this time is also sent to another address. */
  readonly hedgeAfterMs: number;
  /** An address that has a pending request is probed once it has been silent for this time. */
  readonly probeAfterMs: number;
  /** Called whenever a retry is queued. */
  readonly onRetry: (() => void) | undefined;
}

interface Call {
  readonly request: FailoverRequest;
  readonly resolve: (response: BufferedResponse) => void;
  readonly reject: (error: Error) => void;
  readonly deadlineTimer: NodeJS.Timeout;
  /** The addresses that later attempts must avoid. */
  readonly triedAddresses: Address[];
  /** The attempts in flight. There are several only while the call is hedged. */
  readonly attempts: Set<Attempt>;
  /** When the latest attempt started, by `performance.now()`. */
  lastAttemptAt: number;
}

interface Attempt {
  readonly call: Call;
  readonly address: Address;
  readonly exchange: Exchange;
}

class RequestTimedOut extends Error {
  override readonly name = 'RequestTimedOut';
  readonly code = 'ETIMEDOUT';
}

/** How often in-flight requests are checked for an overdue response. */
const CHECK_INTERVAL_MS = 100;

export class RequestScheduler {
  readonly #addresses: AddressSet;
  readonly #options: SchedulerOptions;
  readonly #retryBudget: RetryBudget;
  /** The calls that wait for their first attempt. A Set keeps them in order, and can remove an expired call cheaply. */
  readonly #newCalls = new Set<Call>();
  /** The calls that wait to be moved or retried. They start before the new calls, because they are older. */
  readonly #requeuedCalls = new Set<Call>();
  readonly #inFlight = new Set<Attempt>();
  /** One timer checks all attempts in flight. It stops while the pool is idle. */
  #checkTimer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(addresses: AddressSet, options: SchedulerOptions) {
    this.#addresses = addresses;
    this.#options = options;
    this.#retryBudget = new RetryBudget(options.connections);
  }

  /** Queues a request, and sends it at once if a connection is free. */
  submit(request: FailoverRequest): Promise<BufferedResponse> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw this.#closedError();
      const call: Call = {
        request,
        resolve,
        reject,
        deadlineTimer: setTimeout(() => this.#onDeadline(call), this.#options.timeoutMs),
        triedAddresses: [],
        attempts: new Set(),
        lastAttemptAt: 0,
      };
      this.#newCalls.add(call);
      this.startQueuedCalls();
    });
  }

  /** Starts as many queued calls as possible. Call it whenever a connection or an address may have become available. */
  startQueuedCalls(): void {
    const haveAllRequeuedStarted = this.#drainQueue(this.#requeuedCalls);
    if (haveAllRequeuedStarted) this.#drainQueue(this.#newCalls);
  }

  /**
   * Moves in-flight requests off a failed address. A request that was already sent and cannot be retried stays until
   * its deadline, because its response may still arrive.
   */
  failOver(failedAddress: Address): void {
    for (const attempt of this.#inFlight) {
      const { call, address, exchange } = attempt;
      if (address !== failedAddress || !this.#addresses.hasHealthy(call.triedAddresses)) continue;
      if (!exchange.wasSent) {
        this.#requeuedCalls.add(call);
        this.#cancelAttempt(attempt);
      } else if (this.#tryQueueRetry(call)) {
        this.#cancelAttempt(attempt);
      }
    }
  }

  /** Rejects the calls that wait for their first attempt. */
  rejectNewCalls(error: Error): void {
    for (const call of this.#newCalls) this.#settle(call, error);
  }

  /** Rejects all pending calls, and all later ones. */
  close(): void {
    this.#isClosed = true;
    clearInterval(this.#checkTimer);
    const callsInFlight = Array.from(this.#inFlight, (attempt) => attempt.call);
    const pendingCalls = [...this.#newCalls, ...this.#requeuedCalls, ...callsInFlight];
    for (const call of pendingCalls) this.#settle(call, this.#closedError());
  }

  /** Starts a queue's calls in order, until one has to wait. @returns whether the queue is now empty. */
  #drainQueue(queue: Set<Call>): boolean {
    for (const call of queue) {
      if (this.#inFlight.size >= this.#options.connections) return false;
      this.#allowTriedAddressesIfNoOthers(call);
      // A non-idempotent request cannot be retried, so it needs an address that has responded recently.
      const needsRecentResponse = !call.request.idempotent;
      const address = this.#addresses.choose(call.triedAddresses, needsRecentResponse);
      // Without an address, the call waits for a probe or a DNS lookup.
      if (address === undefined) return false;
      this.#startAttempt(call, address);
      queue.delete(call);
    }
    return true;
  }

  /** If DNS has removed every untried address since a call was requeued, lets the call reuse the tried ones. */
  #allowTriedAddressesIfNoOthers({ triedAddresses }: Call): void {
    if (triedAddresses.length > 0 && !this.#addresses.hasOther(triedAddresses)) triedAddresses.length = 0;
  }

  #startAttempt(call: Call, address: Address): void {
    const { method, path, headers = null, body = null } = call.request;
    // Defer the result to a microtask. undici may call back synchronously from `dispatch`, and cannot accept another
    // request during the callback.
    const exchange = new Exchange((result) => queueMicrotask(() => this.#onAttemptEnd(attempt, result)));
    const attempt: Attempt = { call, address, exchange };
    call.triedAddresses.push(address);
    call.attempts.add(attempt);
    call.lastAttemptAt = performance.now();
    this.#inFlight.add(attempt);
    address.inFlight += 1;
    this.#checkTimer ??= setInterval(() => this.#checkOverdueAttempts(), CHECK_INTERVAL_MS).unref();
    address.pool.dispatch({ method, path, headers, body }, exchange);
  }

  #onAttemptEnd(attempt: Attempt, result: ExchangeResult): void {
    // The attempt may have been cancelled while its result waited in the microtask queue.
    if (!this.#inFlight.has(attempt)) return;
    this.#removeAttempt(attempt);
    if (isFromService(result)) this.#onServiceResponse(attempt, result);
    else if (isRequestError(result)) this.#settle(attempt.call, result);
    else this.#onAttemptFailure(attempt, result);
    this.startQueuedCalls();
  }

  #onServiceResponse({ call, address }: Attempt, response: ExchangeResult): void {
    address.respondedAt = performance.now();
    const isFirstAttempt = call.triedAddresses.length === 1;
    const isPrompt = address.respondedAt - call.lastAttemptAt < this.#options.hedgeAfterMs;
    if (isFirstAttempt && isPrompt) this.#retryBudget.recordPromptResponse();
    this.#settle(call, response);
  }

  /** @param result a network error, or an error response from the load balancer. */
  #onAttemptFailure({ call, address, exchange }: Attempt, result: ExchangeResult): void {
    // If the request was sent, the failure may come from a target behind the load balancer, so only probe the address.
    // If it could not be sent, the address itself has failed.
    if (exchange.wasSent || isResponse(result)) this.#addresses.suspect(address);
    else this.#addresses.drop(address, result);

    // The service has not seen an unsent request, so moving it is always safe and costs no retry budget.
    if (!exchange.wasSent && this.#addresses.hasOther(call.triedAddresses)) {
      this.#requeuedCalls.add(call);
      return;
    }
    // Another attempt of a hedged call may still succeed.
    if (call.attempts.size > 0) return;
    if (!this.#tryQueueRetry(call)) this.#settle(call, result);
  }

  /** Probes the addresses that have gone silent, and hedges the calls that are slow. */
  #checkOverdueAttempts(): void {
    if (this.#inFlight.size === 0) {
      clearInterval(this.#checkTimer);
      this.#checkTimer = undefined;
    }
    const { probeAfterMs, hedgeAfterMs } = this.#options;
    const now = performance.now();
    for (const { call, address } of this.#inFlight) {
      const silentSince = Math.max(call.lastAttemptAt, address.respondedAt);
      if (now - silentSince >= probeAfterMs) this.#addresses.suspect(address);
      // Hedge, because a healthy load balancer may have forwarded the request to a failed target. The earlier attempt
      // continues, in case the service is only slow.
      if (now - call.lastAttemptAt >= hedgeAfterMs) this.#tryQueueRetry(call);
    }
    this.startQueuedCalls();
  }

  #onDeadline(call: Call): void {
    const { host, timeoutMs } = this.#options;
    const triedIps = call.triedAddresses.map(({ ip }) => ip).join(', ') || 'none';
    for (const { address } of call.attempts) this.#addresses.suspect(address);
    const error = new RequestTimedOut(`no response from ${host} within ${timeoutMs} ms; addresses tried: ${triedIps}`);
    this.#settle(call, error);
    this.startQueuedCalls();
  }

  /**
   * Queues a retry of a request that the service may have received, if that is safe and within the budget.
   * @returns whether a retry is queued
   */
  #tryQueueRetry(call: Call): boolean {
    if (this.#requeuedCalls.has(call)) return true;
    if (call.request.idempotent !== true || !this.#retryBudget.allowsRetry) return false;
    if (!this.#addresses.hasHealthy(call.triedAddresses)) return false;
    this.#retryBudget.recordRetry();
    this.#requeuedCalls.add(call);
    this.#options.onRetry?.();
    return true;
  }

  /** Ends a call: removes it from the queues, cancels its remaining attempts, and resolves or rejects its promise. */
  #settle(call: Call, result: ExchangeResult): void {
    clearTimeout(call.deadlineTimer);
    this.#newCalls.delete(call);
    this.#requeuedCalls.delete(call);
    for (const attempt of call.attempts) this.#cancelAttempt(attempt);
    if (isResponse(result)) call.resolve(result);
    else call.reject(result);
  }

  #cancelAttempt(attempt: Attempt): void {
    this.#removeAttempt(attempt);
    attempt.exchange.cancel();
  }

  /** Stops counting an attempt as in flight, which makes room for a queued call. */
  #removeAttempt(attempt: Attempt): void {
    this.#inFlight.delete(attempt);
    attempt.call.attempts.delete(attempt);
    attempt.address.inFlight -= 1;
  }

  #closedError(): Error {
    return new Error(`the connection pool for ${this.#options.host} is closed`);
  }
}

/** Whether the request was invalid or the response too large. Another address would give the same result. */
function isRequestError(result: ExchangeResult): boolean {
  return 'code' in result && (result.code === 'UND_ERR_INVALID_ARG' || result.code === 'UND_ERR_RES_EXCEEDED_MAX_SIZE');
}
