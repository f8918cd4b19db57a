/** The sign-up that the store benchmarks measure, and whose statements their baselines replay. */

import { randomBytes } from 'node:crypto';
import { pino } from 'pino';
import type { CommandInput } from '../../../app/dbwriter-protocol/table.ts';
import { createCommands } from '../../../app/services/dbwriter/commands/create-commands.ts';
import { createLimits } from '../../../app/services/dbwriter/limits/limits.ts';
import type { Store } from '../../../app/storage/open.ts';

const SILENT = pino({ level: 'silent' });

/** Builds a sign-up that also requests keys, as browsers do. The password is already hashed. */
export function buildCreateAccountInput(): CommandInput<'createAccount'> {
  const hex = (bytes: number) => randomBytes(bytes).toString('hex');
  return {
    email: `bench-${hex(8)}@example.org`,
    password: { authSalt: hex(32), verifierVersion: 2, verifyHash: hex(32), wrapwrapKey: hex(32) },
    // Skips the verification email, which is not store work.
    preVerified: true,
    wantsKeys: true,
    mail: {},
    request: { clientAddress: '192.0.2.1', userAgent: 'bench', acceptLanguage: 'en' },
  };
}

/** Runs the real `createAccount` command in this process. */
export async function signUpOn(store: Store): Promise<void> {
  const now = Date.now;
  const commands = createCommands({
    store,
    keyring: { currentKeyId: 'a', keys: new Map([['a', randomBytes(32)]]) },
    limits: createLimits({ store, now, enabled: false, lockout: false, hashKey: randomBytes(32) }),
    postMail: async () => undefined,
    publicUrl: 'http://127.0.0.1:1',
    development: true,
    sessionIdleMs: 86_400_000,
    now,
    random: randomBytes,
    log: SILENT,
  });
  const { outcome } = await commands.createAccount(buildCreateAccountInput());
  if (outcome !== 'created') throw new Error(`expected the outcome "created" while recording, got ${outcome}`);
}
