/**
 * Emulates the SSM session APIs in a rehearsal (the local emulation of AWS). The fake Session Manager plugin opens the
 * session on the instance named in `StreamUrl`.
 */

import { randomUUID } from 'node:crypto';
import type { Machines } from '../world.ts';
import type { Operations } from './api-proxy.ts';
import { text } from './call.ts';
import { AwsApiError } from './response.ts';
import type { Agents } from './ssm-agent.ts';

/** The prefix that the plugin expects before the instance name. */
export const STREAM_PREFIX = 'rehearsal:';

export function sessionOperations(machines: Pick<Machines, 'running'>, agents: Agents): Operations {
  return {
    'ssm:StartSession': async (call) => {
      const target = text(call, 'Target');
      const machine = machines.running.find(({ instanceId }) => instanceId === target);
      if (machine === undefined || (await agents.offlineReason(machine)) !== undefined) {
        throw new AwsApiError('TargetNotConnected', `${target} is not connected.`);
      }
      const SessionId = `operator-${randomUUID()}`;
      return { SessionId, TokenValue: SessionId, StreamUrl: STREAM_PREFIX + machine.name };
    },
    'ssm:TerminateSession': (call) => ({ SessionId: text(call, 'SessionId') }),
  };
}
