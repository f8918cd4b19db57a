/** Records the AWS API calls of instances and operators, for tests and the console. */

import type { Machine } from '../world.ts';
import type { AwsCall } from './call.ts';

/** Enough to cover the boot of all instances. The oldest calls are dropped first. */
const CALLS_MAX = 20_000;
const REFUSED_MAX = 1000;

export interface SeenCall {
  /** ms since the epoch */
  readonly at: number;
  readonly service: string;
  readonly region: string;
  readonly operation: string;
  /** The name of the instance that signed the request, or `operator` for any other caller. */
  readonly caller: string;
  /** The HTTP status of the response, or 0 if none was sent. */
  readonly status: number;
  /** The access-denied message, if the call was denied. */
  readonly refusal?: string;
}

export interface CallLog {
  readonly calls: readonly SeenCall[];
  /** Calls denied by a role or VPC endpoint policy. Each indicates a missing permission or an unnecessary call. */
  readonly refused: readonly SeenCall[];
  add(call: SeenCall): void;
}

/** @param onCall called after each API call has completed. */
export function createCallLog(onCall: (call: SeenCall) => void = () => undefined): CallLog {
  const calls: SeenCall[] = [];
  const refused: SeenCall[] = [];
  return {
    calls,
    refused,
    add: (call) => {
      keep(calls, call, CALLS_MAX);
      if (call.refusal !== undefined) keep(refused, call, REFUSED_MAX);
      onCall(call);
    },
  };
}

export function seenCall(
  { service, region, operation }: AwsCall,
  { machine, refusal, status }: { machine: Machine | undefined; refusal: string | undefined; status: number },
): SeenCall {
  const seen = { at: Date.now(), service, region, operation, caller: machine?.name ?? 'operator', status };
  return refusal === undefined ? seen : { ...seen, refusal };
}

function keep(list: SeenCall[], call: SeenCall, itemsMax: number): void {
  list.push(call);
  // Trim in batches, because each splice shifts the whole array.
  if (list.length > itemsMax * 1.1) list.splice(0, list.length - itemsMax);
}
