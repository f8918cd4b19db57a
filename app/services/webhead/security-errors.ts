/** Maps the rejections of the dbwriter's second factor, recovery key and reset commands to API errors. */

import type { SecurityRejection } from '../../dbwriter-protocol/security-commands.ts';
import { type ServiceErrorCode, serviceError } from '../../domain/accounts/service-errors.ts';

const ERRORS: Readonly<Record<string, ServiceErrorCode>> = {
  'invalid-token': 'INVALID_TOKEN',
  'unverified-account': 'UNVERIFIED_ACCOUNT',
  'stale-sign-in': 'STALE_SIGN_IN',
  'not-enabled': 'FEATURE_NOT_ENABLED',
  'totp-exists': 'TOTP_EXISTS',
  'no-totp': 'TOTP_NOT_FOUND',
  'last-backup-code': 'LAST_BACKUP_CODE',
  'no-recovery-key': 'RECOVERY_KEY_NOT_FOUND',
  'wrong-recovery-key': 'INCORRECT_RECOVERY_KEY',
  'code-required': 'SECOND_FACTOR_REQUIRED',
  suspended: 'ACCOUNT_SUSPENDED',
  'too-many-guesses': 'TOO_MANY_REQUESTS',
} satisfies Record<SecurityRejection['outcome'], ServiceErrorCode>;

/** Returns a command's result. @throws ServiceError if it is a rejection */
export function accepted<Result extends { outcome: string }>(result: Result): Exclude<Result, SecurityRejection> {
  const code = ERRORS[result.outcome];
  if (code === undefined) return result as Exclude<Result, SecurityRejection>;
  throw serviceError(code, { extras: 'retryAfterSeconds' in result ? { retryAfter: result.retryAfterSeconds } : {} });
}
