/** Repeats the pairing pages' reads, because phones change networks, and a pairing is costly to start again. */

import type { AccountsClient, PairingStatus } from '../../../../../client/client.ts';
import { isRejection } from '../retries.ts';

const POLL_INTERVAL_MS = 1000;

/**
 * Repeats a read until it returns a value.
 * @param deadline a time of this device's clock, in ms
 * @returns undefined once the deadline has passed, or if the server no longer knows the pairing or its session
 */
export async function poll<Value>(
  deadline: number,
  read: () => Promise<Value | undefined>,
): Promise<Value | undefined> {
  while (Date.now() < deadline) {
    try {
      const value = await read();
      if (value !== undefined) return value;
    } catch (error) {
      if (isRejection(error, 'UNKNOWN_PAIRING', 'INVALID_TOKEN', 'NOT_FOUND')) return undefined;
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
  return undefined;
}

/** Waits until the pairing leaves the given states. @returns undefined as {@link poll} does */
export function nextStatus(
  client: AccountsClient,
  { id, deadline }: { readonly id: string; readonly deadline: number },
  states: readonly PairingStatus['state'][],
): Promise<PairingStatus | undefined> {
  return poll(deadline, async () => {
    const status = await client.pairingStatus(id);
    return states.includes(status.state) ? undefined : status;
  });
}
