/** HTTP clients for the services in fault-injection tests, and helpers that classify and retry their requests. */

import { randomBytes } from 'node:crypto';
import { type AccountsClient, createAccountsClient } from '../../../app/client/client.ts';
import { AccountsError, NetworkError } from '../../../app/client/errors.ts';
import { deriveCredentials } from '../../../app/client/onepw.ts';
import { createTransport } from '../../../app/client/transport.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { realClock } from '../workload/testbed.ts';
import type { Services } from './services.ts';
import { PUBLIC_URL } from './settings.ts';

const REQUEST_TIMEOUT_MS = 15_000;
const ERRNO_UNAVAILABLE = 201;
const ERRNO_EXISTS = 101;

/**
 * The outcome of a request: a success (`served`), a 503 (`unavailable`), any other error response (`refused`), or no
 * response (`unreachable`).
 */
export type RequestOutcome = 'served' | 'refused' | 'unavailable' | 'unreachable';

export interface RequestResult<Value> {
  readonly outcome: RequestOutcome;
  /** The errno of an error response. */
  readonly errno: number | undefined;
  readonly value: Value | undefined;
  /** Latency. */
  readonly ms: number;
  readonly sentAt: number;
}

/** A client of one region's services, which never retries. */
export function regionClient(services: Pick<Services, 'urlOf'>, region: string): AccountsClient {
  return createSwitchingClient(() => services.urlOf(region));
}

/** Creates a client that can switch regions between requests. @param currentUrl returns the URL for the next request. */
export function createSwitchingClient(currentUrl: () => string): AccountsClient {
  return createAccountsClient({
    url: PUBLIC_URL,
    fetch: (input, init) => fetch(String(input).replace(PUBLIC_URL, currentUrl()), init),
    retriesMax: 0,
    timeoutMs: REQUEST_TIMEOUT_MS,
  });
}

/** Starts a password change without finishing it. The client library has no method for that. */
export async function beginPasswordChange(
  services: Pick<Services, 'urlOf'>,
  region: string,
  { email, password }: { email: string; password: string },
): Promise<void> {
  const { authPW } = await deriveCredentials(email, password);
  const transport = createTransport({
    url: services.urlOf(region),
    fetch,
    now: Date.now,
    random: randomBytes,
    timeoutMs: REQUEST_TIMEOUT_MS,
    retriesMax: 0,
    retryAfterMsMax: 0,
    pause: realClock.sleep,
    language: undefined,
  });
  await transport.send({ method: 'POST', path: '/v1/password/change/start', body: { email, oldAuthPW: authPW } });
}

export async function observeRequest<Value>(send: () => Promise<Value>): Promise<RequestResult<Value>> {
  const sentAt = realClock.now();
  const toResult = (
    outcome: RequestOutcome,
    response: { value?: Value; errno?: number } = {},
  ): RequestResult<Value> => ({
    outcome,
    errno: response.errno,
    value: response.value,
    ms: realClock.now() - sentAt,
    sentAt,
  });
  try {
    return toResult('served', { value: await send() });
  } catch (error) {
    if (error instanceof NetworkError) return toResult('unreachable');
    if (error instanceof StoreUnavailable) return toResult('unavailable');
    if (!(error instanceof AccountsError)) throw error;
    const { errno } = error;
    return toResult(errno === ERRNO_UNAVAILABLE ? 'unavailable' : 'refused', { errno });
  }
}

/**
 * Retries a setup request while the services are unavailable.
 * @param ifAlreadyApplied handles an attempt that returned an error but took effect, so that the retry is rejected. If
 * a retry is rejected with `errno`, the function returns the result of `fallback`.
 */
export async function retryRequest<Value>(
  send: () => Promise<Value>,
  ifAlreadyApplied?: { readonly errno: number; readonly fallback: () => Promise<Value> },
): Promise<Value> {
  const deadline = realClock.now() + 60_000;
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await send();
    } catch (error) {
      const errno = error instanceof AccountsError ? error.errno : undefined;
      if (ifAlreadyApplied !== undefined && attempt > 1 && errno === ifAlreadyApplied.errno)
        return retryRequest(ifAlreadyApplied.fallback);
      const isTransient = error instanceof NetworkError || errno === ERRNO_UNAVAILABLE;
      if (!isTransient || realClock.now() > deadline) throw error;
      await realClock.sleep(250);
    }
  }
}

/** Signs up, with retries. Logs in if an earlier attempt has already created the account. */
export function signUpWithRetries(
  client: AccountsClient,
  account: { readonly email: string; readonly password: string; readonly preVerified?: boolean },
): Promise<{ readonly uid: string; readonly sessionToken: string }> {
  return retryRequest<{ readonly uid: string; readonly sessionToken: string }>(() => client.createAccount(account), {
    errno: ERRNO_EXISTS,
    fallback: () => client.login(account),
  });
}
