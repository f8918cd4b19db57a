/** One HTTP request on an undici dispatcher, with a buffered response and a record of whether the request was sent. */

import type { Dispatcher } from 'undici';

export interface BufferedResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Buffer;
}

export type ExchangeResult = BufferedResponse | Error;

/**
 * Implements undici's handler interface. undici's `request()` does not report whether a failed request was sent, and
 * allocates a stream per response.
 */
export class Exchange implements Dispatcher.DispatchHandler {
  #onEnd: ((result: ExchangeResult) => void) | undefined;
  #controller: Dispatcher.DispatchController | undefined;
  #statusCode = 0;
  #headers: BufferedResponse['headers'] = {};
  readonly #chunks: Buffer[] = [];

  /** @param onEnd is called once, unless the exchange is cancelled first. */
  constructor(onEnd: (result: ExchangeResult) => void) {
    this.#onEnd = onEnd;
  }

  /** Whether any part of the request may have been sent. */
  get wasSent(): boolean {
    return this.#controller !== undefined;
  }

  /** Cancels the request. If it was already sent, its connection is closed. Otherwise it is never sent. */
  cancel(): void {
    this.#onEnd = undefined;
    this.#controller?.abort(new Error('the request was cancelled'));
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller;
    if (this.#onEnd === undefined) this.cancel();
  }

  onResponseStart(_controller: unknown, statusCode: number, headers: BufferedResponse['headers']): void {
    this.#statusCode = statusCode;
    this.#headers = headers;
  }

  onResponseData(_controller: unknown, chunk: Buffer): void {
    this.#chunks.push(chunk);
  }

  onResponseEnd(): void {
    this.#end({ statusCode: this.#statusCode, headers: this.#headers, body: Buffer.concat(this.#chunks) });
  }

  onResponseError(_controller: unknown, error: Error): void {
    this.#end(error);
  }

  #end(result: ExchangeResult): void {
    const onEnd = this.#onEnd;
    this.#onEnd = undefined;
    onEnd?.(result);
  }
}

/**
 * Distinguishes a response from an error. `instanceof Error` would fail in a VM context, where errors from Node's
 * built-in modules belong to another realm.
 */
export function isResponse(result: ExchangeResult): result is BufferedResponse {
  return 'headers' in result && 'body' in result;
}

/**
 * Whether the response came from the service rather than its load balancer. Services respond with JSON even when they
 * shed load, whereas a load balancer's 502, 503 and 504 responses are HTML.
 */
export function isFromService(result: ExchangeResult): boolean {
  if (!isResponse(result)) return false;
  const { statusCode, headers } = result;
  return statusCode < 502 || statusCode > 504 || String(headers['content-type']).includes('json');
}
