/** Commands that set a password, either by a change (with the old password) or by a reset (by email). */

import { nextGeneration } from '../../../domain/accounts/generation.ts';
import { xorBytes } from '../../../domain/accounts/key-bundle.ts';
import type { AccountWriter, CommandInput } from '../../../storage/commands/table.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import type { AccountRecord, DeviceRecord, OneTimeTokenRecord, SealedAccountRecord } from '../../../storage/records.ts';
import { passwordEvent, verificationEvents } from './account-events.ts';
import {
  type AccountSecrets,
  authenticatePassword,
  openSecrets,
  rejectWeakVerifier,
  sealedAccount,
  sealSecrets,
} from './account-secrets.ts';
import { type CommandContext, CommandRefused, tryPostMail } from './context.ts';
import { deviceToInherit, openSessionWithDevice } from './inherited-device.ts';
import { issueKeyFetchToken, issuePasswordSetToken } from './new-tokens.ts';
import { authenticateOneTimeToken } from './proofs.ts';
import { spellingOf } from './spellings.ts';

const KEY_BYTES = 32;

type PasswordSetCommands = Pick<AccountWriter, 'startPasswordChange' | 'finishPasswordChange' | 'resetAccount'>;

export function createPasswordSet(context: CommandContext): PasswordSetCommands {
  const { limits, random } = context;
  return {
    startPasswordChange: async (input) => {
      const proven = await authenticatePassword(context, input);
      if (proven.outcome !== 'right') return proven;
      const { account, secrets } = proven;
      const retryAfterSeconds = await limits.countPasswordChange(account.email);
      if (retryAfterSeconds > 0) return { outcome: 'too-many-guesses', retryAfterSeconds };
      const keyFetchToken = await issueKeyFetchToken(context, account, {
        secrets,
        wrapwrapKey: input.password.wrapwrapKey,
      });
      const passwordChangeToken = await issuePasswordSetToken(context, account, { kind: 'passwordChangeToken' });
      return { outcome: 'started', keyFetchToken, passwordChangeToken, verified: account.verified };
    },

    finishPasswordChange: async (input) => {
      const proven = await authenticateOneTimeToken(context, 'finishPasswordChange', {
        kind: 'passwordChangeToken',
        proof: input.proof,
        request: input.request,
      });
      if (proven === undefined) return { outcome: 'invalid-token' };
      const wrapWrapKb = xorBytes(Buffer.from(input.wrapKb, 'hex'), Buffer.from(input.password.wrapwrapKey, 'hex'));
      const device = await deviceToInherit(context, proven.account, input);
      const set = await setPassword(context, proven, { kind: 'passwordChange', input, wrapWrapKb, device });
      if (set === undefined) return { outcome: 'invalid-token' };
      // Skip unverified accounts: anyone can create one and could flood the mailbox by changing its password.
      if (set.account.verified) await notifyOwner(context, 'password-changed', set.account, input);
      return set.ended;
    },

    resetAccount: async (input) => {
      const proven = await authenticateOneTimeToken(context, 'resetAccount', {
        kind: 'accountResetToken',
        proof: input.proof,
        request: input.request,
      });
      if (proven === undefined) return { outcome: 'invalid-token' };
      const set = await setPassword(context, proven, { kind: 'reset', input, wrapWrapKb: random(KEY_BYTES) });
      if (set === undefined) return { outcome: 'invalid-token' };
      await limits.recordRecovery({ clientAddress: input.request.clientAddress, email: set.account.email });
      return set.ended;
    },
  };
}

type PasswordSetInput = Omit<CommandInput<'resetAccount'>, 'proof'>;

interface PasswordSet {
  readonly kind: 'passwordChange' | 'reset';
  readonly input: PasswordSetInput;
  readonly wrapWrapKb: Buffer;
  /** The device that the new session inherits. */
  readonly device?: DeviceRecord | undefined;
}

/**
 * Sets the password with one write, conditional on the account still having the token's generation. A token therefore
 * sets at most one password under concurrent use, and stays usable if the dbwriter crashes before the write.
 * @returns the updated account and the command's outcome (`ended`), or undefined if the token is no longer valid.
 */
async function setPassword(
  context: CommandContext,
  { token, account: proven }: LiveToken<OneTimeTokenRecord>,
  { kind, input, wrapWrapKb, device }: PasswordSet,
) {
  const { store, keyring, now } = context;
  const { password } = input;
  rejectWeakVerifier(context, password);
  const before = await sealedAccount(context, proven, input.request);
  if (before === undefined || before.generation !== token.generation) return undefined;
  // A reused salt would reveal the XOR of two wrapped keys.
  if (before.authSalt === password.authSalt)
    throw new CommandRefused('password.authSalt: must differ from the one before');
  const generation = nextGeneration(now(), before.generation);
  const { kA } = openSecrets(before, keyring);
  const secrets: AccountSecrets = { kA, wrapWrapKb, verifyHash: Buffer.from(password.verifyHash, 'hex') };
  const account: SealedAccountRecord = {
    ...before,
    generation,
    keysChangedAt: kind === 'reset' ? generation : before.keysChangedAt,
    verifierVersion: password.verifierVersion,
    authSalt: password.authSalt,
    sealedSecrets: sealSecrets(secrets, { uid: before.uid, generation }, context),
  };
  const { keysChangedAt, verifierVersion, authSalt, sealedSecrets } = account;
  const typedSpelling = spellingOf(before, input);
  // Clients salt the password with the exact spelling of the email address. If the client sent no address, assume the
  // spelling that was used to request the reset email.
  const spellingFields =
    typedSpelling === undefined
      ? { spelling: token.payload ?? undefined }
      : { spelling: typedSpelling, spellingGeneration: generation };
  const set = await store.setPassword(before, {
    seenGeneration: before.generation,
    password: { generation, keysChangedAt, verifierVersion, authSalt, sealedSecrets, ...spellingFields },
    events: [passwordEvent(kind, account, now())],
  });
  if (set !== 'set') return undefined;
  const after = kind === 'reset' ? await verifyAfterReset(context, account) : account;
  return (
    after && { account: after, ended: await completePasswordSet(context, { account: after, secrets, input, device }) }
  );
}

/**
 * Verifies an account that is still unverified after a reset. This is safe now, because the mailbox owner has chosen
 * the password. Returns undefined if another sign-up has replaced the account in the meantime.
 */
async function verifyAfterReset(
  { store, now }: CommandContext,
  account: AccountRecord,
): Promise<AccountRecord | undefined> {
  if (account.verified) return account;
  const marked = await store.markVerified(account, { unlock: true, events: verificationEvents(account, now()) });
  return marked === 'unknown-account' ? undefined : { ...account, verified: true };
}

async function completePasswordSet(
  context: CommandContext,
  {
    account,
    secrets,
    input,
    device,
  }: { account: AccountRecord; secrets: AccountSecrets } & Pick<PasswordSet, 'input' | 'device'>,
) {
  const { uid, verified } = account;
  if (!input.wantsSession) return { outcome: 'password-set', uid, verified } as const;
  const { shown } = await openSessionWithDevice(context, device, {
    account,
    request: input.request,
    events: [],
    keys: input.wantsKeys ? { secrets, wrapwrapKey: input.password.wrapwrapKey } : undefined,
  });
  return { outcome: 'password-set', uid, verified, session: shown } as const;
}

async function notifyOwner(
  context: CommandContext,
  kind: 'password-changed',
  account: AccountRecord,
  { request }: PasswordSetInput,
): Promise<void> {
  const acceptLanguage = request.acceptLanguage ?? account.locale ?? undefined;
  await tryPostMail(context, { kind, to: account.email, context: { acceptLanguage } }, { account });
}
