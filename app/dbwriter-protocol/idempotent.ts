/**
 * Identifies the dbwriter commands that are safe to retry. Running such a command twice, even concurrently, has the
 * same effect and outcome as running it once.
 */

import type { ASSIGNMENT_COMMANDS, CommandInput, CommandName } from './table.ts';

/**
 * A retried command passes authentication again, because dbwriters do not check the nonce of the client's Hawk
 * signature. Only webheads do.
 * Commands that are not listed here are sent at most once, because a retry could:
 * - count a wrong password or a rate-limited request twice (`login`, most actions of `checkLimit`);
 * - fail on a one-time token that the first attempt consumed (`fetchKeys`, `resetAccount`);
 * - revoke the tokens that the first attempt issued (`redeemAuthorizationCode`);
 * - send an email or a device message twice, or create a second token;
 * - report a success as a failure (`createAccount`, `destroySession`).
 */
const IDEMPOTENT_COMMANDS: ReadonlySet<string> = new Set<
  CommandName | keyof typeof ASSIGNMENT_COMMANDS | 'confirmRead'
>([
  // Overwrites the time of last use.
  'touchSession',
  // These only read.
  'confirmRead',
  'measureSyncData',
  'securityStatus',
  // Assigns a storage node with a conditional write. If two calls race, both return the winner's assignment.
  'settleUser',
  // Events are delivered at least once anyway.
  'applyAccountEvent',
]);

export function isIdempotent(name: string, input: object): boolean {
  // The check before a login only reads counters: wrong passwords are counted by `login` itself.
  if (name === 'checkLimit') return (input as CommandInput<'checkLimit'>).action === 'accountLogin';
  return IDEMPOTENT_COMMANDS.has(name);
}
