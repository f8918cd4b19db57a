/** Creates accounts for the store benchmarks by calling the dbwriter service directly, bypassing the public API. */

import { createRemoteWriter } from '../../../app/dbwriter-protocol/remote-writer.ts';
import { COMMANDS } from '../../../app/dbwriter-protocol/table.ts';
import { createServiceCaller } from '../../../app/platform/service-call/caller.ts';
import { readPairSecrets } from '../../../app/platform/settings/secrets.ts';
import { type HawkAccount, toHawkAccount } from '../hawk-accounts.ts';
import { buildCreateAccountInput } from './sign-up.ts';

const CALL_TIMEOUT_MS = 10_000;

export interface CreateLoad {
  readonly url: string;
  /** Reference to the secret that signs the calls. */
  readonly secret: string;
  /** The number of accounts to create. */
  readonly creations: number;
  readonly inFlight: number;
}

/**
 * Creates the accounts, and returns the rate and each account's Hawk credentials.
 * @throws if any creation fails.
 */
export async function createAccounts({
  url,
  secret,
  creations,
  inFlight,
}: CreateLoad): Promise<{ perSecond: number; signers: readonly HawkAccount[] }> {
  const secrets = await readPairSecrets(secret);
  const callLimits = { connectionsMax: inFlight, callsMax: inFlight, timeoutMs: CALL_TIMEOUT_MS };
  const caller = createServiceCaller({ url, secrets, ...callLimits });
  const { createAccount } = createRemoteWriter(COMMANDS, { caller });
  const inputs = Array.from({ length: creations }, buildCreateAccountInput);
  const sessions: { email: string; sessionToken: string }[] = [];
  const worker = async () => {
    for (let input = inputs.pop(); input !== undefined; input = inputs.pop()) {
      const result = await createAccount(input);
      if (result.outcome !== 'created') throw new Error(`expected the outcome "created", got ${result.outcome}`);
      sessions.push({ email: input.email, sessionToken: result.session.sessionToken });
    }
  };
  const startedAt = performance.now();
  try {
    await Promise.all(Array.from({ length: inFlight }, worker));
  } finally {
    await caller.close();
  }
  const perSecond = (1000 * creations) / (performance.now() - startedAt);
  return { perSecond, signers: sessions.map(toHawkAccount) };
}
