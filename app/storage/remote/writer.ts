/**
 * The client of the dbwriter, the only service that writes to the store. Other services use it to send commands and
 * receive their outcomes.
 */

import { NeighbourUnavailable, type ServiceCaller, type ServiceResponse } from '../../platform/service-call/caller.ts';
import type { CommandTable, WriterOf } from '../commands/table.ts';
import { StoreUnavailable } from '../errors.ts';
import { NOT_WRITER } from '../mysql/replication/protocol.ts';
import { isIdempotent } from './idempotent.ts';

/**
 * Creates a client for a command table. If no dbwriter responds in time, a method throws StoreUnavailable, and the
 * write may or may not have been applied.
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
    const response = await call(name, input);
    const { newer: newerFields = [] } = table[name] ?? {};
    if (!isUnknownFieldError(response) || !newerFields.some((field) => field in input))
      return parseOutcome(table, name, response);
    // The dbwriter runs an older release, so retry without the fields that it does not know.
    const compatibleFields = Object.entries(input).filter(([field]) => !newerFields.includes(field));
    return parseOutcome(table, name, await call(name, Object.fromEntries(compatibleFields)));
  };
  return Object.fromEntries(
    Object.keys(table).map((name) => [name, (input: object) => send(name, input)]),
  ) as unknown as WriterOf<Table>;
}

/** Whether the dbwriter rejected the input because of an unknown field, in which case it did not run the command. */
function isUnknownFieldError({ statusCode, body }: ServiceResponse): boolean {
  return statusCode === 400 && JSON.stringify(body).includes('body: unrecognized_keys');
}

function parseOutcome(table: CommandTable, name: string, { statusCode, body }: ServiceResponse): unknown {
  const parsed = statusCode === 200 ? table[name]?.outcome.safeParse(body) : undefined;
  if (parsed?.success === true) return parsed.data;
  if (statusCode === NOT_WRITER)
    throw new StoreUnavailable(`${name} was not run: ${(body as { error: string }).error}`);
  throw new StoreUnavailable(`a dbwriter rejected ${name} with ${statusCode}`, { outcomeUnknown: statusCode === 200 });
}
