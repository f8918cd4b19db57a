/**
 * Types for the history that a fault-injection test records: the operations as clients observed them, and each region's
 * final state.
 */

import type { OneTimeTokenKind } from '../../../app/storage/records.ts';

export interface History {
  readonly operations: readonly Operation[];
  readonly final: FinalState;
  /** Maximum replication lag to a reachable region, in ms. */
  readonly maxLagMs: number;
}

/**
 * `ok`: acknowledged. `refused`: not applied, because of a conflicting operation. `unavailable`: not applied, because
 * the store was unavailable. `unknown`: it may have been applied, or may be applied later.
 */
export type Outcome = 'ok' | 'refused' | 'unavailable' | 'unknown';

interface Attempt {
  /** Names the operation in a violation; unique in its history. */
  readonly id: string;
  /** The region that received the request. */
  readonly region: string;
  /** In ms, on a clock shared by all clients. */
  readonly invokedAt: number;
  /** When the response arrived or, for an unknown outcome, when the client gave up. */
  readonly completedAt: number;
  readonly outcome: Outcome;
}

/** The values that one password change writes. The checker uses them to detect fields mixed from two changes. */
export interface PasswordFingerprint {
  readonly generation: number;
  /** All password fields, by name. Their combination is unique to one change. */
  readonly fields: Readonly<Record<string, string>>;
}

interface AccountAttempt extends Attempt {
  readonly email: string;
  readonly uid: string;
}

export interface Create extends AccountAttempt {
  readonly kind: 'create';
  /** The uid of the unverified account that this sign-up tries to replace. */
  readonly replacesUid: string | undefined;
  readonly verified: boolean;
  readonly password: PasswordFingerprint;
}
export interface Verify extends AccountAttempt {
  readonly kind: 'verify';
}
export interface SetPassword extends AccountAttempt {
  readonly kind: 'set-password';
  /** The generation (password version) that the client read. The write is conditional on it. */
  readonly seenGeneration: number;
  readonly password: PasswordFingerprint;
}
export interface Delete extends AccountAttempt {
  readonly kind: 'delete';
}
/** A read of an account by email. `seen` is meaningful only if the outcome is `ok`. */
export interface ReadAccount extends Attempt {
  readonly kind: 'read-account';
  readonly email: string;
  readonly seen: ObservedAccount | undefined;
}

interface TokenAttempt extends Attempt {
  readonly storedId: string;
}
export interface SessionCreation extends TokenAttempt {
  readonly kind: 'session-birth';
  readonly uid: string;
  readonly generation: number;
}
export interface SessionRevocation extends TokenAttempt {
  readonly kind: 'session-death';
}
/** A request signed with the session. `refused` means that the session was rejected as invalid. */
export interface SessionUse extends TokenAttempt {
  readonly kind: 'session-use';
}
export interface TokenCreation extends TokenAttempt {
  readonly kind: 'token-birth';
  readonly tokenKind: OneTimeTokenKind;
  readonly uid: string;
  readonly generation: number;
  /** A group key. Only the newest token in a group is valid. Undefined if this token does not replace older tokens. */
  readonly newestOf: string | undefined;
  /** The expiry time in ms. After it, the checker no longer requires the token to be valid. */
  readonly expiresAt: number;
}
/** An attempt to consume a one-time token. */
export interface TokenUse extends TokenAttempt {
  readonly kind: 'token-use';
}

export type AccountWrite = Create | Verify | SetPassword | Delete;
type AccountOperation = AccountWrite | ReadAccount;
type TokenOperation = SessionCreation | SessionRevocation | SessionUse | TokenCreation | TokenUse;
export type Operation = AccountOperation | TokenOperation;

export interface ObservedAccount {
  readonly uid: string;
  readonly verified: boolean;
  readonly generation: number;
  /** As in {@link PasswordFingerprint}. */
  readonly fields: Readonly<Record<string, string>>;
}

/** The state of each region after convergence. */
export interface FinalState {
  /** When the state was read, in ms. */
  readonly at: number;
  /** One entry per region and email in the history. */
  readonly accounts: readonly FinalAccount[];
  /** One entry per region and token in the history. */
  readonly tokens: readonly FinalToken[];
}

export interface FinalAccount {
  readonly region: string;
  readonly email: string;
  readonly seen: ObservedAccount | undefined;
  /** Whether the account is found by its uid. */
  readonly inDirectory: boolean;
  /** Whether the stored password fields would pass a login. */
  readonly opens: boolean;
}

export interface FinalToken {
  readonly region: string;
  readonly storedId: string;
  /** Whether a service in that region would accept the token. */
  readonly usable: boolean;
}

/** A violated rule, with its subject and the ids of the operations involved. */
export interface Violation {
  readonly rule: Rule;
  /** An email or a token's stored id. */
  readonly subject: string;
  readonly operations: readonly string[];
  readonly text: string;
}

/**
 * The rule ids in the JSON report. `from-nobody` means data that no operation wrote, `claim-without-directory` an
 * account missing from the uid index, and `no-order` writes that are not linearizable. A `dead` token is revoked,
 * an `ended` account is deleted, and a `standing` account still exists.
 */
export type Rule =
  | 'lost-write'
  | 'duplicate-claim'
  | 'replaced-and-verified'
  | 'password-set-twice'
  | 'mixed-password'
  | 'from-nobody'
  | 'regions-differ'
  | 'generation-fell'
  | 'verified-no-more'
  | 'nobody-can-log-in'
  | 'claim-without-directory'
  | 'ended-account-read'
  | 'standing-account-missing'
  | 'dead-token-alive'
  | 'dead-token-taken'
  | 'valid-token-refused'
  | 'token-used-twice'
  | 'refused-without-reason'
  | 'no-order';

/** Whether an operation was acknowledged or has an unknown outcome. */
export function mayHaveHappened({ outcome }: { outcome: Outcome }): boolean {
  return outcome === 'ok' || outcome === 'unknown';
}
