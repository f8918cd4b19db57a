/** Schemas of the dbwriter commands for two-step authentication and recovery keys. */

import * as z from 'zod';
import {
  codeRequired,
  hawkProof,
  hexBytes,
  outcomeSchema,
  requestContext,
  suspended,
  tooManyGuesses,
} from './values.ts';

export const securityRejections = [
  outcomeSchema('invalid-token', {}),
  outcomeSchema('unverified-account', {}),
  /** The session's password was entered too long ago. */
  outcomeSchema('stale-sign-in', {}),
  /** `picl-idp cluster migrate` has not enabled account security yet. */
  outcomeSchema('not-enabled', {}),
  outcomeSchema('totp-exists', {}),
  outcomeSchema('no-totp', {}),
  /** A pairing session may not use the last backup code. */
  outcomeSchema('last-backup-code', {}),
  outcomeSchema('no-recovery-key', {}),
  outcomeSchema('wrong-recovery-key', {}),
  codeRequired,
  suspended,
  tooManyGuesses,
] as const;
export type SecurityRejection = z.infer<(typeof securityRejections)[number]>;

const command = <Input extends z.ZodRawShape, Result extends z.ZodRawShape>(input: Input, result: Result) => ({
  input: z.strictObject({ proof: hawkProof, request: requestContext, ...input }),
  outcome: z.discriminatedUnion('outcome', [outcomeSchema('done', result), ...securityRejections]),
});

const checkCode = {
  input: z.strictObject({
    proof: hawkProof,
    request: requestContext,
    kind: z.enum(['totp', 'backup']),
    code: z.string().max(32),
  }),
  outcome: z.discriminatedUnion('outcome', [
    outcomeSchema('done', { backupCodes: z.int() }),
    outcomeSchema('wrong-code', {}),
    ...securityRejections,
  ]),
};

export const securityCommands = {
  /** This read is a command because only dbwriters can decrypt the record. */
  securityStatus: command(
    {},
    { isEnabled: z.boolean(), hasTotp: z.boolean(), backupCodes: z.int(), hasRecoveryKey: z.boolean() },
  ),
  /** Starts the setup. The secret is in base32. */
  createTotp: command({}, { secret: z.string() }),
  /** Completes a pending session's sign-in, or a session's setup. */
  verifySessionCode: checkCode,
  /** Permits a reset token to reset an account that has a second factor. */
  verifyResetCode: checkCode,
  destroyTotp: command({}, {}),
  replaceBackupCodes: command({}, { codes: z.array(z.string()) }),
  /** Replaces any earlier key. */
  createRecoveryKey: command({ recoveryKeyId: hexBytes(16), recoveryData: hexBytes(32) }, {}),
  destroyRecoveryKey: command({}, {}),
  readRecoveryData: command({ recoveryKeyId: hexBytes(16) }, { recoveryData: hexBytes(32) }),
} as const;
