/** Commands for the recovery key, with which a password reset keeps kB. The key itself never reaches the server. */

import type { Hex } from '../../../domain/accounts/hex.ts';
import { storedTokenId } from '../../../domain/accounts/sealing.ts';
import { needsCode, openSecurity, type Security, usableRecoveryKey } from '../../../domain/accounts/security.ts';
import type { SecurityRejection } from '../../../storage/commands/security-commands.ts';
import type { AccountWriter } from '../../../storage/commands/table.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { Requester } from '../../../storage/ports.ts';
import type { OneTimeTokenRecord, SealedAccountRecord } from '../../../storage/records.ts';
import type { CommandContext } from './context.ts';
import { authenticateOneTimeToken, type SignedRequest } from './proofs.ts';
import { changeSetting, updateSecurity } from './security-record.ts';

type RecoveryKeyCommands = Pick<AccountWriter, 'createRecoveryKey' | 'destroyRecoveryKey' | 'readRecoveryData'>;

const DONE = { outcome: 'done' } as const;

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
  readonly token: OneTimeTokenRecord;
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
  if (needsCode(security, auth.token)) return { outcome: 'code-required' };
  const key = usableRecoveryKey(security, account);
  if (recoveryKeyId !== undefined && key?.idHash !== storedTokenId(recoveryKeyId))
    return { outcome: key === undefined ? 'no-recovery-key' : 'wrong-recovery-key' };
  return { outcome: 'authorized', token: auth.token, account, security };
}

/**
 * Removes the key that a reset has used or made useless. This follows the reset, because in the other order a crash
 * would lose kB. A failure is only logged, because the password has already changed.
 */
export async function removeKeyAfterReset(
  context: CommandContext,
  { account, security: { recoveryKey: old } }: AuthorizedReset,
  { request, wasUsed }: { readonly request: Requester; readonly wasUsed: boolean },
): Promise<void> {
  if (old === undefined) return;
  const notice = wasUsed ? 'recovery-key-used' : 'recovery-key-removed';
  await updateSecurity(context, { account, request }, ({ recoveryKey }) =>
    recoveryKey?.idHash === old.idHash
      ? { change: { recoveryKey: undefined }, notice, result: DONE }
      : { result: DONE },
  ).catch((error: unknown) => {
    if (!(error instanceof StoreUnavailable)) throw error;
    context.log.error({ err: error, uid: account.uid }, 'failed to remove the recovery key after a reset');
  });
}
