/** Commands that set a password, either by a change (with the old password) or by a reset (by email). */

import type { AccountWriter, CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { nextGeneration } from '../../../domain/accounts/generation.ts';
import type { Hex } from '../../../domain/accounts/hex.ts';
import { xorBytes } from '../../../domain/accounts/key-bundle.ts';
import { openSecurity, type Security, usableRecoveryKey } from '../../../domain/accounts/security.ts';
import type { NewPassword } from '../../../storage/ports.ts';
import {
  type AccountRecord,
  type DeviceRecord,
  isInvited,
  type SealedAccountRecord,
} from '../../../storage/records.ts';
import type { OneTimeToken } from '../../../storage/token-codec.ts';
import { passwordEvent, verificationEvents } from './account-events.ts';
import { type AccountSecrets, decryptSecrets, encryptSecrets, rejectWeakVerifier } from './account-secrets.ts';
import { type CommandContext, CommandRefused } from './context.ts';
import { findDeviceToInherit, issueSessionWithDevice } from './inherited-device.ts';
import { notifyOfNewDevice } from './new-device-notice.ts';
import { issueKeyFetchToken, issueOneTimeToken } from './new-tokens.ts';
import { authenticateOneTimeToken, findSessionById, type SignedRequest } from './proofs.ts';
import { type Notices, withNotices } from './queue-mail.ts';
import { authorizeReset, markRecoveryKeyUsed, removeUsedRecoveryKey, tryRemoveRecoveryKey } from './recovery-key.ts';
import { authorizePasswordAction, findSecurityRejection, isRecentSignIn } from './security-record.ts';
import { matchingSpelling } from './spellings.ts';

const KEY_BYTES = 32;

type PasswordSetCommands = Pick<AccountWriter, 'startPasswordChange' | 'finishPasswordChange' | 'resetAccount'>;

export function createPasswordSet(context: CommandContext): PasswordSetCommands {
  const { limits } = context;
  return {
    startPasswordChange: async (input) => {
      const auth = await authorizePasswordAction(context, 'startPasswordChange', input);
      if (auth.outcome !== 'correct-password') return auth;
      const { account, secrets } = auth;
      const retryAfterSeconds = await limits.countPasswordChange(account.email);
      if (retryAfterSeconds > 0) return { outcome: 'too-many-guesses', retryAfterSeconds };
      // The keys are as valuable as a session, and the client need not finish the change.
      await notifyOfNewDevice(context, account, input.request);
      await removeUsedRecoveryKey(context, account, input.request);
      const keyFetchToken = await issueKeyFetchToken(
        context,
        account,
        keyOptions(context, { account, secrets, input }),
      );
      const passwordChangeToken = await issueOneTimeToken(context, account, { kind: 'passwordChangeToken' });
      return { outcome: 'started', keyFetchToken, passwordChangeToken, verified: account.verified };
    },

    finishPasswordChange: async (input) => {
      const auth = await authenticatePasswordChange(context, 'finishPasswordChange', input);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token, account } = auth;
      const session = await findSessionById(context, input);
      const rejection = findSecurityRejection(context, account, session?.token);
      if (rejection !== undefined) return rejection;
      const keys = { wrapWrapKb: wrapAgain(input.wrapKb, input.password), keysChangedAt: account.keysChangedAt };
      const device = await findDeviceToInherit(context, account, session);
      const parentId = session && isRecentSignIn(session.token, context.now()) ? session.token.storedId : undefined;
      const update = {
        kind: 'passwordChange',
        input,
        ...keys,
        device,
        parentId,
        notices: ['password-changed'],
      } as const;
      return (await setPassword(context, { token, account }, update))?.ended ?? { outcome: 'invalid-token' };
    },

    resetAccount: (input) => resetAccount(context, input),
  };
}

/** Returns the valid password change token that signed a request, and its account as all regions have it. */
export async function authenticatePasswordChange(
  context: CommandContext,
  command: 'finishPasswordChange' | 'changeEmail',
  { proof, request }: SignedRequest,
) {
  const auth = await authenticateOneTimeToken(context, command, { kind: 'passwordChangeToken', proof, request });
  // The token may predate the second factor, or come from a region that had not received it yet.
  const account = auth && (await context.store.confirmedAccount(auth.account, request));
  if (auth === undefined || account?.generation !== auth.token.generation) return undefined;
  return { token: auth.token, account };
}

async function resetAccount(
  context: CommandContext,
  input: CommandInput<'resetAccount'>,
): Promise<CommandOutcome<'resetAccount'>> {
  const { recovery, request, password } = input;
  const auth = await authorizeReset(context, 'resetAccount', { ...input, recoveryKeyId: recovery?.recoveryKeyId });
  if (auth.outcome !== 'authorized') return auth;
  const { account, security, token } = auth;
  // These writes come first, because the token can repeat them only until the password is set.
  const marked = recovery && (await markRecoveryKeyUsed(context, auth, { request, authSalt: password.authSalt }));
  if (marked !== undefined && marked.outcome !== 'done') return marked;
  if (account.lockedAt !== null) await context.store.unlockAccount(account);
  await context.limits.recordRecovery({ clientAddress: request.clientAddress, email: account.email });
  const keys = recovery
    ? { wrapWrapKb: wrapAgain(recovery.wrapKb, password), keysChangedAt: security.recoveryKey?.keysChangedAt }
    : { wrapWrapKb: context.random(KEY_BYTES), keysChangedAt: undefined };
  const notices = resetNotices(account, security, { usesKey: recovery !== undefined });
  const result = await setPassword(context, auth, { kind: 'reset', input, ...keys, notices, parentId: token.storedId });
  if (result === undefined) return { outcome: 'invalid-token' };
  if (recovery === undefined) await tryRemoveRecoveryKey(context, result.account, request);
  return result.ended;
}

function resetNotices(
  account: AccountRecord,
  security: Security,
  { usesKey }: { readonly usesKey: boolean },
): PasswordUpdate['notices'] {
  if (isInvited(account)) return [];
  if (usableRecoveryKey(security, account) === undefined) return ['password-reset'];
  return ['password-reset', usesKey ? 'recovery-key-used' : 'recovery-key-removed'];
}

interface KnownPassword {
  readonly account: SealedAccountRecord;
  readonly secrets: AccountSecrets;
  readonly input: Pick<PasswordSetInput, 'password'>;
}

function keyOptions({ keyring }: CommandContext, { account, secrets, input }: KnownPassword) {
  const isPasswordOnly = openSecurity(account, keyring).secondFactor === undefined;
  return { secrets, wrapwrapKey: input.password.wrapwrapKey, isPasswordOnly };
}

/** Adds the server's encryption to the client's encryption of kB. */
export function wrapAgain(wrapKb: string, { wrapwrapKey }: PasswordSetInput['password']): Buffer {
  return xorBytes(Buffer.from(wrapKb, 'hex'), Buffer.from(wrapwrapKey, 'hex'));
}

type PasswordSetToken = OneTimeToken<'passwordChangeToken' | 'accountResetToken'>;
type PasswordSetInput = Omit<CommandInput<'resetAccount'>, 'proof'>;

interface PasswordUpdate {
  readonly kind: 'passwordChange' | 'reset';
  readonly input: PasswordSetInput;
  /**
   * The user's Sync key (kB), encrypted by the client and again by the server. Random bytes create a new
   * key.
   */
  readonly wrapWrapKb: Buffer;
  /** When that key was created. Undefined for a new key. */
  readonly keysChangedAt: number | undefined;
  /** The device that the new session inherits. */
  readonly device?: DeviceRecord | undefined;
  /** The stored id of the token whose passed second factor the new session inherits. */
  readonly parentId: Hex | undefined;
  readonly notices: Notices<'set'>['kinds'];
}

type NextPassword = Pick<PasswordUpdate, 'wrapWrapKb' | 'keysChangedAt'> & Pick<PasswordSetInput, 'password'>;

/**
 * Sets the password and increases the account's generation (the password's version) in one conditional write. The write
 * succeeds only if the account still has the generation under which the token was issued. A token therefore sets at
 * most one password, even under concurrent use, and stays usable if the dbwriter crashes before the write.
 * @returns the updated account and the command's outcome (`ended`), or undefined if the token is no longer valid.
 */
async function setPassword(
  context: CommandContext,
  { token, account: previous }: { token: PasswordSetToken; account: SealedAccountRecord },
  { kind, input, wrapWrapKb, keysChangedAt, device, parentId, notices }: PasswordUpdate,
) {
  const { store, now } = context;
  const { fields, secrets } = nextPassword(context, previous, { password: input.password, wrapWrapKb, keysChangedAt });
  const account: SealedAccountRecord = { ...previous, ...fields };
  const { generation } = fields;
  const typedSpelling = matchingSpelling(previous, input);
  // Clients salt the password with the exact spelling of the email address. If the client sent no address, assume the
  // spelling that was used to request the reset email.
  const spellingFields =
    typedSpelling === undefined
      ? { spelling: token.kind === 'accountResetToken' ? token.typedEmail : undefined }
      : { spelling: typedSpelling, spellingGeneration: generation };
  const write = store.setPassword(previous, {
    seenGeneration: token.generation,
    password: { ...fields, ...spellingFields },
    events: [passwordEvent(kind, account, now())],
  });
  const result = await withNotices(context, { account, kinds: notices, sendOn: 'set', request: input.request }, write);
  if (result !== 'set') return undefined;
  const updated = kind === 'reset' ? await verifyAfterReset(context, account) : account;
  return (
    updated && {
      account: updated,
      ended: await completePasswordSet(context, { account: updated, secrets, input, device, parentId }),
    }
  );
}

/** Returns the password fields and the secrets of the account's next generation. @throws CommandRefused */
export function nextPassword(
  context: CommandContext,
  previous: SealedAccountRecord,
  { password, wrapWrapKb, keysChangedAt }: NextPassword,
): { readonly fields: NewPassword; readonly secrets: AccountSecrets } {
  rejectWeakVerifier(context, password);
  // The user's key is encrypted by XOR with a pad that is derived from the password and salt. A reused salt could
  // repeat the pad, which would reveal the XOR of the old and new key.
  if (previous.authSalt === password.authSalt)
    throw new CommandRefused('password.authSalt: must differ from the one before');
  const generation = nextGeneration(context.now(), previous.generation);
  const { kA } = decryptSecrets(previous, context.keyring);
  const secrets: AccountSecrets = { kA, wrapWrapKb, verifyHash: Buffer.from(password.verifyHash, 'hex') };
  const fields = {
    generation,
    keysChangedAt: keysChangedAt ?? generation,
    verifierVersion: password.verifierVersion,
    authSalt: password.authSalt,
    sealedSecrets: encryptSecrets(secrets, { uid: previous.uid, generation }, context),
  };
  return { fields, secrets };
}

/**
 * Verifies an account that is still unverified after a reset, which happens if an older release issued the token.
 * Returns undefined if another sign-up has replaced the account in the meantime.
 */
async function verifyAfterReset(
  { store, now }: CommandContext,
  account: SealedAccountRecord,
): Promise<SealedAccountRecord | undefined> {
  if (account.verified) return account;
  const outcome = await store.markVerified(account, { unlock: true, events: verificationEvents(account, now()) });
  return outcome === 'unknown-account' ? undefined : { ...account, verified: true };
}

async function completePasswordSet(
  context: CommandContext,
  { account, secrets, input, device, parentId }: KnownPassword & Pick<PasswordUpdate, 'input' | 'device' | 'parentId'>,
) {
  const { uid, verified } = account;
  if (!input.wantsSession) return { outcome: 'password-set', uid, verified } as const;
  const { clientFields } = await issueSessionWithDevice(context, device, {
    account,
    request: input.request,
    events: [],
    origin: parentId === undefined ? undefined : { kind: 'parentToken', storedId: parentId },
    keys: input.wantsKeys ? keyOptions(context, { account, secrets, input }) : undefined,
  });
  return { outcome: 'password-set', uid, verified, session: clientFields } as const;
}
