/** Creates benchmark accounts through the API and returns their sessions' Hawk credentials. */

import { randomUUID } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { type AccountsClient, createAccountsClient } from '../../app/client/client.ts';
import { AccountsError } from '../../app/client/errors.ts';
import { deriveTokenKeys } from '../../app/client/onepw.ts';
import { startServices } from './services.ts';
import type { Workbench } from './workbench.ts';

/** Enough accounts to stay below the per-account rate limits. */
const SIGNER_COUNT = 40;
const SIGNERS_AT_ONCE = 4;
const TRIES_MAX = 10;
const TRY_AGAIN_MS = 1000;
export const BENCH_PASSWORD = 'a password for the benchmark';

/** An account with the credentials that sign its requests. */
export interface Signer {
  readonly email: string;
  /** The Hawk id. Like the key, it has 64 hex characters. */
  readonly id: string;
  readonly key: string;
}

/** Creates enough accounts for a throughput benchmark. */
export async function makeManySigners(bench: Workbench): Promise<readonly Signer[]> {
  const services = await bench.shared(startServices);
  return makeSigners(services.url('webhead'), bench.count(SIGNER_COUNT));
}

/** Creates verified accounts, a few at a time. */
export async function makeSigners(url: string, count: number): Promise<readonly Signer[]> {
  const client = createAccountsClient({ url });
  const signers: Signer[] = [];
  while (signers.length < count) {
    const length = Math.min(SIGNERS_AT_ONCE, count - signers.length);
    signers.push(...(await Promise.all(Array.from({ length }, () => makeSigner(client, TRIES_MAX)))));
  }
  return signers;
}

async function makeSigner(client: AccountsClient, triesMax: number): Promise<Signer> {
  const email = `bench-${randomUUID()}@example.org`;
  try {
    const { sessionToken } = await client.createAccount({ email, password: BENCH_PASSWORD, preVerified: true });
    return signerOf({ email, sessionToken });
  } catch (error) {
    // A cold service on a busy host sheds load with a 503, so retry.
    if (triesMax === 1 || !(error instanceof AccountsError && error.is('SERVICE_UNAVAILABLE'))) throw error;
    await wait(TRY_AGAIN_MS);
    return makeSigner(client, triesMax - 1);
  }
}

export function signerOf({ email, sessionToken }: { email: string; sessionToken: string }): Signer {
  const { id, hawkKey } = deriveTokenKeys('sessionToken', sessionToken);
  return { email, id, key: Buffer.from(hawkKey).toString('hex') };
}
