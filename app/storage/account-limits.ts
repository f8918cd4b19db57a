/** The limits per account and per device, which are the same in every store. */

import { DEVICES_MAX } from '../domain/accounts/device-limit.ts';

export { DEVICES_MAX };

/**
 * Maximum credentials (sessions and refresh tokens) that an account keeps: one per device, plus 100. Beyond that, the
 * least recently used is evicted.
 */
export const CREDENTIALS_MAX = DEVICES_MAX + 100;

/**
 * Maximum credentials that `sessionsOf` lists. It exceeds {@link CREDENTIALS_MAX}, because concurrent sign-ins can
 * overshoot that limit until the next sign-in evicts the excess.
 */
export const SESSIONS_MAX = 1000;

/** Maximum queued messages per device. */
export const DEVICE_COMMANDS_MAX = 100;
/** Maximum total characters in a device's queue, which is read in one request. */
export const DEVICE_QUEUE_CHARACTERS_MAX = 1_600_000;

/** Maximum queued messages per account. */
const ACCOUNT_COMMANDS_MAX = 1000;
/** Maximum queued characters per account: five full device queues. */
const ACCOUNT_QUEUE_CHARACTERS_MAX = 8_000_000;

interface QueueSize {
  readonly count: number;
  readonly characters: number;
}

/** Whether a new message must be rejected, given the queue sizes of its device and account. */
export function isQueueFull({ device, account }: Record<'device' | 'account', QueueSize>): boolean {
  return (
    device.count >= DEVICE_COMMANDS_MAX ||
    device.characters >= DEVICE_QUEUE_CHARACTERS_MAX ||
    account.count >= ACCOUNT_COMMANDS_MAX ||
    account.characters >= ACCOUNT_QUEUE_CHARACTERS_MAX
  );
}
