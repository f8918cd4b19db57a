/**
 * Splits the history that a fault-injection test recorded into one operation log per email address and per token, so
 * that the consistency rules can check each log separately.
 */

import {
  type AccountWrite,
  type Create,
  type Delete,
  type FinalAccount,
  type FinalToken,
  type History,
  mayHaveHappened,
  type Operation,
  type ReadAccount,
  type SessionCreation,
  type SessionEnd,
  type SessionUse,
  type SetPassword,
  type TokenCreation,
  type TokenUse,
  type Verify,
} from './history.ts';

export interface AccountLog {
  readonly email: string;
  readonly creates: readonly Create[];
  readonly verifies: readonly Verify[];
  readonly passwordChanges: readonly SetPassword[];
  readonly deletes: readonly Delete[];
  readonly reads: readonly ReadAccount[];
  readonly finalStates: readonly FinalAccount[];
}

export interface TokenLog {
  readonly storedId: string;
  readonly creations: readonly (SessionCreation | TokenCreation)[];
  readonly signOuts: readonly SessionEnd[];
  readonly uses: readonly SessionUse[];
  readonly consumptions: readonly TokenUse[];
  readonly finalStates: readonly FinalToken[];
}

export interface SplitHistory {
  readonly accounts: readonly AccountLog[];
  readonly tokens: readonly TokenLog[];
}

export function splitHistory({ operations, final }: History): SplitHistory {
  const byEmail = Map.groupBy(operations.filter(isOfAccount), ({ email }) => email);
  const finalsByEmail = Map.groupBy(final.accounts, ({ email }) => email);
  const byToken = Map.groupBy(operations.filter(isOfToken), ({ storedId }) => storedId);
  const finalsByToken = Map.groupBy(final.tokens, ({ storedId }) => storedId);
  return {
    accounts: [...new Set([...byEmail.keys(), ...finalsByEmail.keys()])].map((email) => {
      const own = byEmail.get(email) ?? [];
      return {
        email,
        creates: ofKind(own, 'create'),
        verifies: ofKind(own, 'verify'),
        passwordChanges: ofKind(own, 'set-password'),
        deletes: ofKind(own, 'delete'),
        reads: ofKind(own, 'read-account'),
        finalStates: finalsByEmail.get(email) ?? [],
      };
    }),
    tokens: [...new Set([...byToken.keys(), ...finalsByToken.keys()])].map((storedId) => {
      const own = byToken.get(storedId) ?? [];
      return {
        storedId,
        creations: [...ofKind(own, 'session-birth'), ...ofKind(own, 'token-birth')],
        signOuts: ofKind(own, 'session-death'),
        uses: ofKind(own, 'session-use'),
        consumptions: ofKind(own, 'token-use'),
        finalStates: finalsByToken.get(storedId) ?? [],
      };
    }),
  };
}

/** Returns the operations that may have removed an account: deletions, and creates that replace it. */
export function removalsOf({ creates, deletes }: AccountLog, uid: string): readonly AccountWrite[] {
  return [
    ...deletes.filter((one) => one.uid === uid),
    ...creates.filter(({ replacesUid }) => replacesUid === uid),
  ].filter(mayHaveHappened);
}

/** Returns an account's create and password changes, regardless of outcome. */
export function passwordWritesOf(
  { creates, passwordChanges }: AccountLog,
  uid: string,
): readonly (Create | SetPassword)[] {
  return [...creates, ...passwordChanges].filter((one) => one.uid === uid);
}

export function namesOf(operations: readonly { readonly id: string }[]): readonly string[] {
  return operations.map(({ id }) => id);
}

function ofKind<Kind extends Operation['kind']>(
  operations: readonly Operation[],
  kind: Kind,
): readonly Extract<Operation, { kind: Kind }>[] {
  return operations.filter((one): one is Extract<Operation, { kind: Kind }> => one.kind === kind);
}

function isOfAccount(operation: Operation): operation is Extract<Operation, { email: string }> {
  return 'email' in operation;
}

function isOfToken(operation: Operation): operation is Extract<Operation, { storedId: string }> {
  return 'storedId' in operation;
}
