/** The dependencies shared by all commands of the dbwriter, the only service that writes to the account store. */

import type { RandomBytes, SealingKeyring } from '../../../domain/accounts/sealing.ts';
import type { Log } from '../../../platform/log/log.ts';
import type { AccountStore } from '../../../storage/ports.ts';
import type { SyncData } from '../assignments/sync-data.ts';
import type { Limits } from '../limits/limits.ts';
import type { PostMail } from '../mails/queue.ts';

export interface CommandContext {
  readonly store: AccountStore;
  readonly keyring: SealingKeyring;
  readonly limits: Limits;
  readonly postMail: PostMail;
  /** The addresses and domains that may sign up. Undefined if sign-up is open. */
  readonly signUpAllowlist?: readonly string[] | undefined;
  /** Undefined unless the built-in Sync storage service is in use. */
  readonly syncData?: SyncData | undefined;
  /** The public URL of the accounts API. The MAC of each client request covers this URL's host and port. */
  readonly publicUrl: string;
  /** Enables test-only features: pre-verified accounts, backdated sessions, the lock command and verifier version 0. */
  readonly development: boolean;
  readonly sessionIdleMs: number;
  readonly now: () => number;
  readonly random: RandomBytes;
  readonly log: Log;
}

/** Thrown for input that is forbidden in this environment. The response is a 400, because a retry cannot succeed. */
export class CommandRefused extends Error {
  override readonly name = 'CommandRefused';
  readonly statusCode = 400;
}
