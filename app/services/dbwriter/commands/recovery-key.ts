/** Commands for the recovery key, with which a password reset keeps kB. The key itself never reaches the server. */

import { setTimeout as wait } from 'node:timers/promises';
import type { SecurityRejection } from '../../../dbwriter-protocol/security-commands.ts';
import type { AccountWriter } from '../../../dbwriter-protocol/table.ts';
import type { Hex } from '../../../domain/accounts/hex.ts';
import { storedTokenId } from '../../../domain/accounts/sealing.ts';
import {
  isRecoveryKeyUsed,
  needsCode,
  openSecurity,
  type Security,
  usableRecoveryKey,
} from '../../../domain/accounts/security.ts';
import type { Requester } from '../../../storage/ports.ts';
import type { SealedAccountRecord } from '../../../storage/records.ts';
import type { OneTimeToken } from '../../../storage/token-codec.ts';
import type { CommandContext } from './context.ts';
import { authenticateOneTimeToken, type SignedRequest } from './proofs.ts';
import { changeSetting, updateOwnSecurity, updateSecurity } from './security-record.ts';

type RecoveryKeyCommands = Pick<AccountWriter, 'createRecoveryKey' | 'destroyRecoveryKey' | 'readRecoveryData'>;

const DONE = { outcome: 'done' } as const;
/** Covers resets that race, or that fail and are repeated. */
const RESET_SALTS_MAX = 8;
/** The removal needs a global quorum, which a sign-in must not depend on. */
const REMOVAL_WAIT_MS = 1000;

export function createRecoveryKeyCommands(context: CommandContext): RecoveryKeyCommands {
  return {
    createRecoveryKey: ({ recoveryKeyId, recoveryData: data, ...signed }) =>
      changeSetting(context, { command: 'createRecoveryKey', ...signed }, (_security, { account }) => {
        const recoveryKey = { idHash: storedTokenId(recoveryKeyId), data, keysChangedAt: account.keysChangedAt };
        return { change: { recoveryKey }, notice: 'recovery-key-added', result: DONE };
      }),

    destroyRecoveryKey: (signed) =>
      changeSetting(context, { command: 'destroyRecoveryKey', ...signed }, ({ recoveryKey }) =>
        recoveryKey === undefined
          ? { result: DONE }
          : { change: { recoveryKey: undefined }, notice: 'recovery-key-removed', result: DONE },
      ),

    readRecoveryData: async (input) => {
      const reset = await authorizeReset(context, 'readRecoveryData', input);
      if (reset.outcome !== 'authorized') return reset;
      const { recoveryKey } = reset.security;
      return recoveryKey === undefined ? { outcome: 'no-recovery-key' } : { ...DONE, recoveryData: recoveryKey.data };
    },
  };
}

interface AuthorizedReset {
  readonly outcome: 'authorized';
  readonly token: OneTimeToken<'accountResetToken'>;
  readonly account: SealedAccountRecord;
  readonly security: Security;
}

/**
 * Checks a reset token, the operator lock, the second factor, and the recovery key if one is named. The account is read
 * with global consistency, because a reset cannot be undone. Guesses need no limit, because a key's id has 128 bits.
 */
export async function authorizeReset(
  context: CommandContext,
  command: 'resetAccount' | 'readRecoveryData',
  { proof, request, recoveryKeyId }: SignedRequest & { readonly recoveryKeyId: Hex | undefined },
): Promise<AuthorizedReset | SecurityRejection> {
  const auth = await authenticateOneTimeToken(context, command, { kind: 'accountResetToken', proof, request });
  const account = auth && (await context.store.confirmedAccount(auth.account, request));
  if (auth === undefined || account?.generation !== auth.token.generation) return { outcome: 'invalid-token' };
  const security = openSecurity(account, context.keyring);
  if (security.suspendedAt !== undefined) return { outcome: 'suspended' };
  const key = usableRecoveryKey(security, account);
  if (recoveryKeyId !== undefined && key?.idHash !== storedTokenId(recoveryKeyId))
    return { outcome: key === undefined ? 'no-recovery-key' : 'wrong-recovery-key' };
  // Ask for the code last, so that a client can find a mistyped key before it uses up a code.
  if (needsCode(security, auth.token.storedId)) return { outcome: 'code-required' };
  return { outcome: 'authorized', token: auth.token, account, security };
}

/**
 * Records that the key is about to set the password with this salt. The key outlives the reset, because a user who
 * never sees the response may start again with a new link, and would lose kB without it.
 */
export function markRecoveryKeyUsed(
  context: CommandContext,
  { account, security }: AuthorizedReset,
  { request, authSalt }: { readonly request: Requester; readonly authSalt: Hex },
): Promise<typeof DONE | SecurityRejection> {
  return updateOwnSecurity<typeof DONE>(context, { account, request }, ({ recoveryKey }) => {
    if (recoveryKey === undefined) return { result: { outcome: 'no-recovery-key' } };
    if (recoveryKey.idHash !== security.recoveryKey?.idHash) return { result: { outcome: 'wrong-recovery-key' } };
    const resetSalts = [...(recoveryKey.resetSalts ?? []), authSalt].slice(-RESET_SALTS_MAX);
    return { change: { recoveryKey: { ...recoveryKey, resetSalts } }, result: DONE };
  });
}

/** Removes a key that has set the current password. Call it when a client has shown that it can use that password. */
export async function removeUsedRecoveryKey(
  context: CommandContext,
  account: SealedAccountRecord,
  request: Requester,
): Promise<void> {
  if (!isRecoveryKeyUsed(openSecurity(account, context.keyring), account)) return;
  await Promise.race([
    tryRemoveRecoveryKey(context, account, request),
    wait(REMOVAL_WAIT_MS, undefined, { ref: false }),
  ]);
}

/** Removes the key that this row has, unless the key or the password has changed since. A failure is only logged. */
export async function tryRemoveRecoveryKey(
  context: CommandContext,
  account: SealedAccountRecord,
  request: Requester,
): Promise<void> {
  const seen = openSecurity(account, context.keyring).recoveryKey;
  if (seen === undefined) return;
  await updateSecurity(context, { account, request }, ({ recoveryKey }, { authSalt }) =>
    recoveryKey?.idHash === seen.idHash && authSalt === account.authSalt
      ? { change: { recoveryKey: undefined }, result: DONE }
      : { result: DONE },
  ).catch((error: unknown) =>
    context.log.warn({ err: error, uid: account.uid }, 'failed to remove the recovery key after a reset'),
  );
}
