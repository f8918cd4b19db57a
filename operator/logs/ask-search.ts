/** `picl-idp logs search`: sends a raw request to the OpenSearch API. */

import { InvalidArgumentError } from 'commander';
import type { Output } from '../../app/operator/options.ts';
import { escapeForTerminal } from '../../app/platform/terminal-text.ts';
import type { SearchConnection } from './connection.ts';

export const METHODS = ['GET', 'POST', 'PUT', 'DELETE'] as const;

export interface Question {
  readonly method: (typeof METHODS)[number];
  /** May include a query string. The leading slash is optional. */
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
}

/** @throws Error if OpenSearch rejects the request */
export async function askAndPrint(
  { call, close }: SearchConnection,
  { method, path, body }: Question,
  output: Output,
): Promise<void> {
  try {
    const answer = await call(method, `/${path.replace(/^\/+/, '')}`, { body });
    // Some APIs, such as `_cat`, respond with plain text.
    output.log(
      escapeForTerminal(answer.body === undefined ? answer.text.trimEnd() : JSON.stringify(answer.body, null, 2)),
    );
  } finally {
    await close();
  }
}

export function readJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new InvalidArgumentError(`allowed: JSON, for example '{"indices":"picl-idp-lines-2026.12.22"}'.`);
  }
}
