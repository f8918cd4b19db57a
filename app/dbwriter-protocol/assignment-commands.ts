/**
 * Schemas of the dbwriter commands that token servers use to assign users to storage nodes and to revoke their
 * credentials.
 */

import * as z from 'zod';
import { REFUSALS } from '../domain/assignments/decide-user.ts';
import { outcomeSchema } from './values.ts';

/** An integer of up to 63 bits. It is sent as a string, because JSON parsers would round it. */
export const integerString = z.string().regex(/^\d{1,19}$/);
export const service = z.string().min(1).max(30);
export const userEmail = z.string().min(3).max(255);
/** A hash that identifies the user's Sync encryption key, in hex. */
export const clientState = z.string().regex(/^(?:[0-9a-f]{2}){0,16}$/);
export const nodeAddress = z.string().min(1).max(64);
export const storageUid = z.int().positive().max(9_999_999_999);

export const assignmentCommands = {
  /** Reads a user with global consistency, then assigns a node or records newer credentials as needed. */
  settleUser: {
    input: z.strictObject({
      service,
      email: userEmail,
      generation: integerString,
      keysChangedAt: integerString,
      clientState,
      /** Whether to admit users who have no record in any region. */
      newUsers: z.boolean(),
    }),
    outcome: z.discriminatedUnion('outcome', [
      outcomeSchema('settled', {
        pattern: z.string(),
        uid: storageUid,
        node: nodeAddress,
        generation: integerString,
        keysChangedAt: integerString,
        clientState,
      }),
      outcomeSchema('refused', { refusal: z.enum(REFUSALS) }),
      outcomeSchema('no-capacity', {}),
      outcomeSchema('unknown-service', {}),
    ]),
  },
  /** Revokes a user's credentials after an account event. Duplicate and late calls are safe. */
  applyAccountEvent: {
    input: z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.literal('delete'), email: userEmail }),
      /** Revokes credentials below this generation (password version). */
      z.strictObject({ kind: z.literal('password-set'), email: userEmail, generation: z.int().positive() }),
    ]),
    outcome: z.discriminatedUnion('outcome', [outcomeSchema('applied', {})]),
  },
} as const;
