/** Commands that set up, check and remove two-step authentication. */

import type { AccountWriter, CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { toBase32 } from '../../../domain/accounts/base32.ts';
import {
  isRecoveryKeyUsed,
  openSecurity,
  type Security,
  usableRecoveryKey,
} from '../../../domain/accounts/security.ts';
import {
  type CodeAttempt,
  codeBlockSeconds,
  FAILURES_BEFORE_BLOCK,
  isRepeatedPass,
  newSecondFactor,
  type SecondFactor,
  tryCode,
  withNewBackupCodes,
} from '../../../domain/accounts/totp.ts';
import { HOUR_MS } from '../../../platform/durations.ts';
import { isPending, type LiveToken, type SignInRecord } from '../../../storage/live-tokens.ts';
import { type OneTimeToken, shortLivedReason } from '../../../storage/token-codec.ts';
import { auditSecurityChange } from '../command-audit.ts';
import { readAccountWithSecrets } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { authenticateOneTimeToken, authenticateSignIn } from './proofs.ts';
import { changeSetting, requireAllRegions, type SecurityUpdate, updateOwnSecurity } from './security-record.ts';
import { completePendingSession } from './sign-in.ts';

/** @see RFC 4226, 4 */
const SECRET_BYTES = 20;
/** Leaves time to install an authenticator app. */
const SETUP_LIFETIME_MS = HOUR_MS;

type SecondFactorCommands = Pick<
  AccountWriter,
  'securityStatus' | 'createTotp' | 'verifySessionCode' | 'verifyResetCode' | 'destroyTotp' | 'replaceBackupCodes'
>;
type CodeSender = SignInRecord | OneTimeToken<'accountResetToken'>;
type CodeOutcome = CommandOutcome<'verifySessionCode'>;

export function createSecondFactor(context: CommandContext): SecondFactorCommands {
  const { store, keyring, now, random } = context;

  const verify = async (
    { account, token }: LiveToken<CodeSender>,
    { kind, code, request }: CommandInput<'verifySessionCode'>,
    holder: 'session' | 'pendingSession' | 'accountResetToken',
  ) => {
    const { storedId, createdAt } = token;
    let isRetry = false;
    let isSetup = false;
    const result = await updateOwnSecurity<CodeOutcome>(context, { account, request }, (security) => {
      const { secondFactor } = security;
      const attempt = { kind, code, storedId, now: now(), keepsLastCode: holder === 'accountResetToken' };
      // A session that is older than the second factor may be repeating the setup, with the same code or a later one.
      isSetup = holder === 'session' && (secondFactor === undefined || createdAt <= secondFactor.enabledAt);
      if (secondFactor === undefined) return completeSetup(security.setup, attempt);
      // An earlier request used up a correct code, and then failed or lost its response.
      isRetry = holder === 'session' ? isRepeatedPass(secondFactor, attempt) : secondFactor.passedBy.includes(storedId);
      if (isRetry) return { result: { outcome: 'done', backupCodes: secondFactor.backupHashes.length } };
      return checkCode(secondFactor, attempt, token);
    });
    if (isSetup && result.outcome === 'done') await requireAllRegions(context, account);
    return { result, isRetry };
  };

  return {
    securityStatus: async (signed) => {
      const auth = await authenticateSignIn(context, 'securityStatus', signed);
      const account = auth && (await readAccountWithSecrets(context, auth.account, signed.request));
      if (account === undefined) return { outcome: 'invalid-token' };
      const security = openSecurity(account, keyring);
      return {
        outcome: 'done',
        isEnabled: account.sealedSecurity !== undefined || (await store.isSecurityEnabled()),
        hasTotp: security.secondFactor !== undefined,
        backupCodes: security.secondFactor?.backupHashes.length ?? 0,
        hasRecoveryKey: usableRecoveryKey(security, account) !== undefined && !isRecoveryKeyUsed(security, account),
      };
    },

    createTotp: (signed) =>
      changeSetting(context, { command: 'createTotp', ...signed }, ({ secondFactor }, { token: { storedId } }) => {
        if (secondFactor !== undefined) return { result: { outcome: 'totp-exists' } };
        const secret = random(SECRET_BYTES);
        const setup = { secret: secret.toString('hex'), storedId, at: now() };
        return { change: { setup }, needsAllRegions: true, result: { outcome: 'done', secret: toBase32(secret) } };
      }),

    verifySessionCode: async (input) => {
      const auth = await authenticateSignIn(context, 'verifySessionCode', input);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { account, token } = auth;
      // An OAuth app could otherwise block the user's codes by sending wrong ones.
      if (!isPending(token) && token.lineage !== undefined) return { outcome: 'stale-sign-in' };
      const { result, isRetry } = await verify(auth, input, isPending(token) ? 'pendingSession' : 'session');
      if (result.outcome !== 'done' || !isPending(token)) return result;
      auditSecurityChange();
      return (await completePendingSession(context, { account, token }, { request: input.request, isRetry }))
        ? result
        : { outcome: 'invalid-token' };
    },

    verifyResetCode: async (input) => {
      const auth = await authenticateOneTimeToken(context, 'verifyResetCode', { ...input, kind: 'accountResetToken' });
      return auth === undefined
        ? { outcome: 'invalid-token' }
        : (await verify(auth, input, 'accountResetToken')).result;
    },

    destroyTotp: (signed) =>
      changeSetting(context, { command: 'destroyTotp', ...signed }, ({ secondFactor, setup }) => {
        if (secondFactor === undefined && setup === undefined) return { result: { outcome: 'done' } };
        const change = { secondFactor: undefined, setup: undefined };
        return { change, notice: secondFactor && 'totp-removed', result: { outcome: 'done' } };
      }),

    replaceBackupCodes: (signed) =>
      changeSetting(context, { command: 'replaceBackupCodes', ...signed }, ({ secondFactor }) => {
        if (secondFactor === undefined) return { result: { outcome: 'no-totp' } };
        const { factor, codes } = withNewBackupCodes(secondFactor, random);
        return { change: { secondFactor: factor }, notice: 'backup-codes-created', result: { outcome: 'done', codes } };
      }),
  };
}

function checkCode(secondFactor: SecondFactor, attempt: CodeAttempt, token: CodeSender): SecurityUpdate<CodeOutcome> {
  const { kind, now } = attempt;
  // A short-lived session soon ends, and the user could then neither sign in nor create new codes.
  if (kind === 'backup' && secondFactor.backupHashes.length === 1 && shortLivedReason(token) !== undefined)
    return { result: { outcome: 'last-backup-code' } };
  const retryAfterSeconds = codeBlockSeconds(secondFactor, kind, now);
  if (retryAfterSeconds > 0) return { result: { outcome: 'too-many-guesses', retryAfterSeconds } };
  const { isCorrect, factor } = tryCode(secondFactor, attempt);
  const change = { secondFactor: factor };
  if (!isCorrect) {
    const notice = factor.failures[kind]?.count === FAILURES_BEFORE_BLOCK ? 'wrong-codes' : undefined;
    return { change, notice, result: { outcome: 'wrong-code' } };
  }
  const notice = kind === 'backup' ? 'backup-code-used' : undefined;
  return { change, notice, result: { outcome: 'done', backupCodes: factor.backupHashes.length } };
}

/** Wrong codes are not counted here, because only the session that knows the secret may try. */
function completeSetup(setup: Security['setup'], attempt: CodeAttempt): SecurityUpdate<CodeOutcome> {
  if (setup?.storedId !== attempt.storedId || attempt.now - setup.at > SETUP_LIFETIME_MS)
    return { result: { outcome: 'no-totp' } };
  const { isCorrect, factor } = tryCode(newSecondFactor(setup.secret, attempt.now), attempt);
  if (!isCorrect) return { result: { outcome: 'wrong-code' } };
  const change = { secondFactor: factor, setup: undefined };
  return { change, notice: 'totp-added', needsAllRegions: true, result: { outcome: 'done', backupCodes: 0 } };
}
