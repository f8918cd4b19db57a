/**
 * Emulates the SSM session APIs in a rehearsal (the local emulation of AWS). The fake Session Manager plugin opens the
 * session on the instance named in `StreamUrl`.
 */

import { randomUUID } from 'node:crypto';
import type { InstanceManager } from '../types.ts';
import type { Operations } from './api-proxy.ts';
import { stringParameter } from './call.ts';
import { AwsApiError } from './response.ts';
import type { SsmAgents } from './ssm-agent.ts';

/** The prefix that the plugin expects before the instance name. */
export const STREAM_PREFIX = 'rehearsal:';

export function sessionOperations(instances: Pick<InstanceManager, 'running'>, agents: SsmAgents): Operations {
  return {
    'ssm:StartSession': async (call) => {
      const target = stringParameter(call, 'Target');
      const instance = instances.running.find(({ instanceId }) => instanceId === target);
      if (instance === undefined || (await agents.offlineReason(instance)) !== undefined) {
        throw new AwsApiError('TargetNotConnected', `${target} is not connected.`);
      }
      const SessionId = `operator-${randomUUID()}`;
      return { SessionId, TokenValue: SessionId, StreamUrl: STREAM_PREFIX + instance.name };
    },
    'ssm:TerminateSession': (call) => ({ SessionId: stringParameter(call, 'SessionId') }),
  };
}
