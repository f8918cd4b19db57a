/**
 * The client of the dbwriter, the only service that writes to the store. Other services use it to send commands and
 * receive their outcomes.
 */

import { NeighbourUnavailable, type ServiceCaller, type ServiceResponse } from '../platform/service-call/caller.ts';
import { StoreUnavailable } from '../storage/errors.ts';
import { NOT_WRITER } from '../storage/mysql/replication/protocol.ts';
import { isIdempotent } from './idempotent.ts';
import type { CommandTable, WriterOf } from './table.ts';

/** What the dbwriter lists among the `faults` of a 400 response if the input has a field that it does not know. */
const UNKNOWN_FIELD_ERROR = 'body: unrecognized_keys';

/**
 * Creates a client for a command table. If no dbwriter responds in time, or one responds with a 5xx status, a method
 * throws StoreUnavailable, and the write may or may not have been applied.
 */
export function createRemoteWriter<const Table extends CommandTable>(
  table: Table,
  { caller }: { caller: Pick<ServiceCaller, 'call'> },
): WriterOf<Table> {
  const call = (name: string, input: object) =>
    caller.call(`/v1/commands/${name}`, input, { idempotent: isIdempotent(name, input) }).catch((cause: unknown) => {
      if (!(cause instanceof NeighbourUnavailable)) throw cause;
      throw new StoreUnavailable(`no dbwriter responded to ${name}`, { cause, outcomeUnknown: true });
    });
  const send = async (name: string, input: object) => {
    let fields = Object.entries(input);
    let response = await call(name, input);
    // During an upgrade, an older dbwriter rejects the optional fields that later releases added. It does not say which
    // field it rejects, so drop one at a time, newest first.
    const newerFields = table[name]?.newer ?? [];
    for (const fieldToDrop of newerFields.toReversed()) {
      if (!isUnknownFieldError(response)) break;
      const wasSent = fields.some(([field, value]) => field === fieldToDrop && value !== undefined);
      if (!wasSent) continue;
      fields = fields.filter(([field]) => field !== fieldToDrop);
      response = await call(name, Object.fromEntries(fields));
    }
    return parseOutcome(table, name, response);
  };
  return Object.fromEntries(
    Object.keys(table).map((name) => [name, (input: object) => send(name, input)]),
  ) as unknown as WriterOf<Table>;
}

/** Whether the dbwriter rejected the input because of an unknown field, in which case it did not run the command. */
function isUnknownFieldError({ statusCode, body }: ServiceResponse): boolean {
  return statusCode === 400 && JSON.stringify(body).includes(UNKNOWN_FIELD_ERROR);
}

/** Never receives a 5xx response, because `ServiceCaller` throws for those. */
function parseOutcome(table: CommandTable, name: string, { statusCode, body }: ServiceResponse): unknown {
  const parsed = statusCode === 200 ? table[name]?.outcome.safeParse(body) : undefined;
  if (parsed?.success === true) return parsed.data;
  // With replicated MySQL, a dbwriter on standby refuses all commands with this status code.
  if (statusCode === NOT_WRITER)
    throw new StoreUnavailable(`${name} was not run: ${(body as { error: string }).error}`);
  // A 4xx status means that the command was refused. With a 200, it has run, but its outcome could not be parsed.
  const outcomeUnknown = statusCode === 200;
  throw new StoreUnavailable(`a dbwriter rejected ${name} with ${statusCode}`, { outcomeUnknown });
}
