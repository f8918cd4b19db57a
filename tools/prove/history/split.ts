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
  type SessionRevocation,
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
  readonly signOuts: readonly SessionRevocation[];
  readonly uses: readonly SessionUse[];
  readonly consumptions: readonly TokenUse[];
  readonly finalStates: readonly FinalToken[];
}

export interface SplitHistory {
  readonly accounts: readonly AccountLog[];
  readonly tokens: readonly TokenLog[];
}

export function splitHistory({ operations, final }: History): SplitHistory {
  const byEmail = Map.groupBy(operations.filter(isAccountOperation), ({ email }) => email);
  const finalsByEmail = Map.groupBy(final.accounts, ({ email }) => email);
  const byToken = Map.groupBy(operations.filter(isTokenOperation), ({ storedId }) => storedId);
  const finalsByToken = Map.groupBy(final.tokens, ({ storedId }) => storedId);
  return {
    accounts: [...new Set([...byEmail.keys(), ...finalsByEmail.keys()])].map((email) => {
      const group = byEmail.get(email) ?? [];
      return {
        email,
        creates: filterByKind(group, 'create'),
        verifies: filterByKind(group, 'verify'),
        passwordChanges: filterByKind(group, 'set-password'),
        deletes: filterByKind(group, 'delete'),
        reads: filterByKind(group, 'read-account'),
        finalStates: finalsByEmail.get(email) ?? [],
      };
    }),
    tokens: [...new Set([...byToken.keys(), ...finalsByToken.keys()])].map((storedId) => {
      const group = byToken.get(storedId) ?? [];
      return {
        storedId,
        creations: [...filterByKind(group, 'session-birth'), ...filterByKind(group, 'token-birth')],
        signOuts: filterByKind(group, 'session-death'),
        uses: filterByKind(group, 'session-use'),
        consumptions: filterByKind(group, 'token-use'),
        finalStates: finalsByToken.get(storedId) ?? [],
      };
    }),
  };
}

/** Returns the operations that may have removed an account: deletions, and creates that replace it. */
export function findRemovals({ creates, deletes }: AccountLog, uid: string): readonly AccountWrite[] {
  return [
    ...deletes.filter((operation) => operation.uid === uid),
    ...creates.filter(({ replacesUid }) => replacesUid === uid),
  ].filter(mayHaveHappened);
}

/** Returns an account's create and password changes, regardless of outcome. */
export function findPasswordWrites(
  { creates, passwordChanges }: AccountLog,
  uid: string,
): readonly (Create | SetPassword)[] {
  return [...creates, ...passwordChanges].filter((operation) => operation.uid === uid);
}

export function operationIds(operations: readonly { readonly id: string }[]): readonly string[] {
  return operations.map(({ id }) => id);
}

function filterByKind<Kind extends Operation['kind']>(
  operations: readonly Operation[],
  kind: Kind,
): readonly Extract<Operation, { kind: Kind }>[] {
  return operations.filter((operation): operation is Extract<Operation, { kind: Kind }> => operation.kind === kind);
}

function isAccountOperation(operation: Operation): operation is Extract<Operation, { email: string }> {
  return 'email' in operation;
}

function isTokenOperation(operation: Operation): operation is Extract<Operation, { storedId: string }> {
  return 'storedId' in operation;
}
