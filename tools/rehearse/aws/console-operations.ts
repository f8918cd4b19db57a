/**
 * Emulates EC2 GetConsoleOutput, which returns an instance's boot messages, in a rehearsal (the local emulation of
 * AWS).
 */

import type { InstanceManager } from '../types.ts';
import type { Operations } from './api-proxy.ts';
import { stringParameter } from './call.ts';

const READ_TIMEOUT_SECONDS = 10;
/** The amount of console output that AWS retains. */
const BYTES_MAX = 65_536;
/** Prints systemd's own messages without service logs, like the console of an EC2 instance. */
const READ_CONSOLE_COMMAND = `journalctl --boot --no-pager --output=short-iso _PID=1 | tail --bytes=${BYTES_MAX}`;

export function consoleOperations(instances: Pick<InstanceManager, 'running' | 'run'>): Operations {
  return {
    'ec2:GetConsoleOutput': async (call) => {
      const instanceId = stringParameter(call, 'InstanceId');
      if (!instances.running.some((instance) => instance.instanceId === instanceId)) return undefined;
      const { stdout } = await instances.run(instanceId ?? '', READ_CONSOLE_COMMAND, READ_TIMEOUT_SECONDS);
      return { instanceId, timestamp: new Date().toISOString(), output: Buffer.from(stdout).toString('base64') };
    },
  };
}
