/**
 * Emulates EC2 GetConsoleOutput, which returns an instance's boot messages, in a rehearsal (the local emulation of
 * AWS).
 */

import type { Machines } from '../world.ts';
import type { Operations } from './api-proxy.ts';
import { text } from './call.ts';

const READ_SECONDS_MAX = 10;
/** The amount of console output that AWS retains. */
const BYTES_MAX = 65_536;
/** Prints systemd's own messages without service logs, like the console of an EC2 instance. */
const READ = `journalctl --boot --no-pager --output=short-iso _PID=1 | tail --bytes=${BYTES_MAX}`;

export function consoleOperations(machines: Pick<Machines, 'running' | 'run'>): Operations {
  return {
    'ec2:GetConsoleOutput': async (call) => {
      const instanceId = text(call, 'InstanceId');
      if (!machines.running.some((machine) => machine.instanceId === instanceId)) return undefined;
      const { stdout } = await machines.run(instanceId ?? '', READ, READ_SECONDS_MAX);
      return { instanceId, timestamp: new Date().toISOString(), output: Buffer.from(stdout).toString('base64') };
    },
  };
}
