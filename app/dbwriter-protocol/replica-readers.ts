/** Wraps the readers of a replica, so that they confirm missing rows at the writer and serve no known stale data. */

import type { AssignmentReader } from '../storage/assignment-ports.ts';
import { type ConfirmationLimits, limitConfirmations } from '../storage/confirmation-limits.ts';
import { StoreUnavailable } from '../storage/errors.ts';
import type { Replica } from '../storage/mysql/replication/replica.ts';
import type { CommandCaller } from '../storage/mysql/replication/routing-caller.ts';
import type { AccountReader, Requester } from '../storage/ports.ts';
import { CONFIRM_COMMANDS, type Lookup } from './confirm-commands.ts';
import { createRemoteWriter } from './remote-writer.ts';

const BEHIND = 'the MySQL replica is behind';

export function replicaAccountReader(
  local: AccountReader,
  { replica, caller, ...limits }: ConfirmationLimits & { replica: Replica; caller: CommandCaller },
): AccountReader {
  const { confirmRead } = createRemoteWriter(CONFIRM_COMMANDS, { caller });
  const withLimits = limitConfirmations(limits, (message) => new StoreUnavailable(message));
  const confirmed = async <Row>(lookup: Lookup, requester: Requester, read: () => Promise<Row | undefined>) =>
    (replica.isStale() ? undefined : await read()) ??
    ((await withLimits(requester, () => confirmRead(lookup))).record as Row | undefined);
  return {
    accountByEmail: (key, requester) =>
      requester === 'unconfirmed'
        ? unlessStale(replica, local.accountByEmail)(key, requester)
        : confirmed({ kind: 'email', key }, requester, () => local.accountByEmail(key, requester)),
    accountByUid: (key, requester) =>
      confirmed({ kind: 'uid', key }, requester, () => local.accountByUid(key, requester)),
    sessionWithAccount: (key, requester) =>
      confirmed({ kind: 'session', key }, requester, () => local.sessionWithAccount(key, requester)),
    oneTimeTokenWithAccount: (kind, key, requester, options) =>
      options?.unconfirmed
        ? local.oneTimeTokenWithAccount(kind, key, requester)
        : confirmed({ kind, key }, requester, () => local.oneTimeTokenWithAccount(kind, key, requester)),
    devicesOf: unlessStale(replica, local.devicesOf),
    sessionsOf: unlessStale(replica, local.sessionsOf),
    deviceCommands: unlessStale(replica, local.deviceCommands),
    mailFailedAt: unlessStale(replica, local.mailFailedAt),
    ping: () => ping(replica, local),
    close: local.close,
  };
}

/** Needs no confirmations, because a token server sends `settleUser` for a user whom it does not find. */
export function replicaAssignmentReader(local: AssignmentReader, replica: Replica): AssignmentReader {
  return {
    findUser: unlessStale(replica, local.findUser),
    isSignedOut: local.isSignedOut,
    ping: () => ping(replica, local),
    close: local.close,
  };
}

function unlessStale<Input extends unknown[], Result>(replica: Replica, read: (...input: Input) => Promise<Result>) {
  return (...input: Input) => (replica.isStale() ? Promise.reject(new StoreUnavailable(BEHIND)) : read(...input));
}

async function ping(replica: Replica, local: Pick<AccountReader, 'ping'>): Promise<void> {
  await local.ping();
  if (!replica.isHealthy()) throw new StoreUnavailable(BEHIND, { publicReason: BEHIND });
}
