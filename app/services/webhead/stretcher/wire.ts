/**
 * The protocol between webhead workers and the password hashing process: newline-delimited JSON, multiplexed on one
 * socket, with responses in any order.
 */

import type { Socket } from 'node:net';
import * as z from 'zod';
import { tryParseJson } from '../../../platform/text/json-depth.ts';

/** The longest line is a request: three values of 64 characters and their names. */
const LINE_CHARACTERS_MAX = 1024;

const hex32 = z.string().regex(/^[0-9a-f]{64}$/);

/** A password to hash, or the cancellation (`gone`) of an earlier request. */
export const stretcherRequest = z.union([
  z.strictObject({
    id: z.int(),
    authPW: hex32,
    authSalt: hex32,
    verifierVersion: z.union([z.literal(1), z.literal(2)]),
    site: z.string().max(64).optional(),
  }),
  z.strictObject({ id: z.int(), gone: z.literal(true) }),
]);

/** The derived keys, or an error message. `isOverShare` means that the client's network has too many hashes queued. */
export const stretcherResponse = z.union([
  z.strictObject({ id: z.int(), verifyHash: hex32, wrapwrapKey: hex32 }),
  z.strictObject({ id: z.int(), refused: z.string(), isOverShare: z.boolean() }),
]);

export function writeMessage(
  socket: Socket,
  message: z.infer<typeof stretcherRequest> | z.infer<typeof stretcherResponse>,
): void {
  if (socket.writable) socket.write(`${JSON.stringify(message)}\n`);
}

/** Reads messages that match the schema, and closes the connection on invalid data. */
export function readMessages<Schema extends z.ZodType>(
  socket: Socket,
  schema: Schema,
  onMessage: (message: z.infer<Schema>) => void,
): void {
  let partialLine = '';
  socket.setEncoding('utf8').on('data', (text: string) => {
    const lines = (partialLine + text).split('\n');
    partialLine = lines.pop() ?? '';
    for (const line of lines) {
      const parsed = schema.safeParse(tryParseJson(line));
      if (parsed.success) onMessage(parsed.data);
      else socket.destroy();
    }
    if (partialLine.length > LINE_CHARACTERS_MAX) socket.destroy();
  });
}
