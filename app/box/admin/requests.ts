/** What the routes of the admin page share: input validation, errors for the operator, and the log of changes. */

import type { FastifyRequest } from 'fastify';
import * as z from 'zod';
import { isNewEmailAddress } from '../../domain/accounts/email-address.ts';
import type { Log } from '../../platform/log/log.ts';
import { clientFields } from './client-ids.ts';

/** Each listed user costs a few queries and a call to the storage service. */
export const PAGE_SIZE = 25;

export const pageQuery = z.object({
  search: z.string().trim().max(255, 'expected at most 255 characters').default(''),
  after: z.string().min(3).max(1024).optional(),
});

export const uid = z
  .string()
  .trim()
  .toLowerCase()
  .regex(/^[0-9a-f]{32}$/, 'expected 32 hexadecimal digits');

const ADDRESS_ADVICE = 'Enter one such as ana@example.org, without a name, quotes or spaces.';
const QUOTED_CHARACTERS_MAX = 255;

/** @throws AdminError unless the text is one valid email address */
export function checkEmailAddress(text: string): void {
  if (!isNewEmailAddress(text))
    throw new AdminError(400, `“${text.slice(0, QUOTED_CHARACTERS_MAX)}” is not an email address. ${ADDRESS_ADVICE}`);
}

/** The page shows this error's message. */
export class AdminError extends Error {
  override readonly name = 'AdminError';
  readonly statusCode: number;
  constructor(statusCode: number, message: string) {
    super(message);
    this.statusCode = statusCode;
  }
}

/** @throws AdminError that names the field and what it allows */
export function parseInput<Schema extends z.ZodType>(schema: Schema, input: unknown): z.infer<Schema> {
  const parsed = schema.safeParse(input);
  if (parsed.success) return parsed.data;
  const issues = parsed.error.issues.map(({ path, message }) => `${path.join('.') || 'body'}: ${message}`);
  throw new AdminError(400, `Invalid ${issues.join('; ')}`);
}

interface Change {
  readonly request: FastifyRequest;
  readonly command: string;
  readonly uid?: string | undefined;
}

/** Runs a change, and logs its outcome. After an error the outcome is `failed`, although the change may be stored. */
export async function logChange<Result extends { readonly outcome: string; readonly uid?: string }>(
  log: Log,
  { request, command, uid }: Change,
  change: () => Promise<Result>,
): Promise<Result> {
  let result: Result | undefined;
  try {
    result = await change();
    return result;
  } finally {
    const outcome = result?.outcome ?? 'failed';
    log.info({ ...clientFields(request), command, uid: result?.uid ?? uid, outcome }, 'admin action');
  }
}
