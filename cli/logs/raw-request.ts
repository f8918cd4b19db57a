/** `picl-idp logs search`: sends a raw request to the OpenSearch API. */

import { InvalidArgumentError } from 'commander';
import type { Output } from '../../app/platform/terminal/output.ts';
import { escapeForTerminal } from '../../app/platform/terminal/terminal-text.ts';
import type { SearchConnection } from './connection.ts';

export const METHODS = ['GET', 'POST', 'PUT', 'DELETE'] as const;

export interface SearchRequest {
  readonly method: (typeof METHODS)[number];
  /** May include a query string. The leading slash is optional. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
}

/** @throws Error if OpenSearch rejects the request */
export async function sendAndPrint(
  { call, close }: SearchConnection,
  { method, path, body }: SearchRequest,
  output: Output,
): Promise<void> {
  try {
    const response = await call(method, `/${path.replace(/^\/+/, '')}`, { body });
    // Some APIs, such as `_cat`, respond with plain text.
    output.log(
      escapeForTerminal(response.body === undefined ? response.text.trimEnd() : JSON.stringify(response.body, null, 2)),
    );
  } finally {
    await close();
  }
}

export function parseJsonOption(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new InvalidArgumentError(`allowed: JSON, for example '{"indices":"picl-idp-lines-2026.12.22"}'.`);
  }
}
