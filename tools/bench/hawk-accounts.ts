/** Creates benchmark accounts through the API and returns their sessions' Hawk credentials. */

import { randomUUID } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { type AccountsClient, createAccountsClient } from '../../app/client/client.ts';
import { AccountsError } from '../../app/client/errors.ts';
import { deriveTokenKeys } from '../../app/client/onepw.ts';
import { startServices } from './services.ts';
import type { Workbench } from './workbench.ts';

/** Enough accounts to stay below the per-account rate limits. */
const ACCOUNT_COUNT = 40;
const CONCURRENCY = 4;
const MAX_ATTEMPTS = 10;
const RETRY_DELAY_MS = 1000;
export const BENCH_PASSWORD = 'a password for the benchmark';

/** An account with the credentials that sign its requests. */
export interface HawkAccount {
  readonly email: string;
  /** The Hawk id. Like the key, it has 64 hex characters. */
  readonly id: string;
  readonly key: string;
}

/** Creates enough accounts for a throughput benchmark. */
export async function createLoadAccounts(bench: Workbench): Promise<readonly HawkAccount[]> {
  const services = await bench.shared(startServices);
  return createHawkAccounts(services.url('webhead'), bench.count(ACCOUNT_COUNT));
}

/** Creates verified accounts, a few at a time. */
export async function createHawkAccounts(url: string, count: number): Promise<readonly HawkAccount[]> {
  const client = createAccountsClient({ url });
  const accounts: HawkAccount[] = [];
  while (accounts.length < count) {
    const length = Math.min(CONCURRENCY, count - accounts.length);
    accounts.push(...(await Promise.all(Array.from({ length }, () => createHawkAccount(client, MAX_ATTEMPTS)))));
  }
  return accounts;
}

async function createHawkAccount(client: AccountsClient, attemptsLeft: number): Promise<HawkAccount> {
  const email = `bench-${randomUUID()}@example.org`;
  try {
    const { sessionToken } = await client.createAccount({ email, password: BENCH_PASSWORD, preVerified: true });
    return toHawkAccount({ email, sessionToken });
  } catch (error) {
    // A cold service on a busy host sheds load with a 503, so retry.
    if (attemptsLeft === 1 || !(error instanceof AccountsError && error.is('SERVICE_UNAVAILABLE'))) throw error;
    await wait(RETRY_DELAY_MS);
    return createHawkAccount(client, attemptsLeft - 1);
  }
}

export function toHawkAccount({ email, sessionToken }: { email: string; sessionToken: string }): HawkAccount {
  const { id, hawkKey } = deriveTokenKeys('sessionToken', sessionToken);
  return { email, id, key: Buffer.from(hawkKey).toString('hex') };
}
