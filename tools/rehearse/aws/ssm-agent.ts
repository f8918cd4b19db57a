/**
 * Emulates the SSM Agent in a rehearsal (the local emulation of AWS). An agent is online only if its instance can reach
 * Systems Manager and has the required permissions.
 */

import type { Machine, Machines } from '../world.ts';
import type { Authorizer } from './authorizer.ts';

/** IAM actions that the agent needs for registration, Run Command and sessions. */
const ACTIONS = [
  'ssm:UpdateInstanceInformation',
  'ssmmessages:CreateControlChannel',
  'ssmmessages:CreateDataChannel',
  'ssmmessages:OpenControlChannel',
  'ssmmessages:OpenDataChannel',
];
const CONNECT_SECONDS_MAX = 3;
/**
 * How long a successful connectivity check is cached: long enough for a series of commands, and short enough to notice
 * a lost route.
 */
const CONNECTIVITY_CACHE_MS = 30_000;

export interface Agents {
  /** Returns the reason why the instance's agent is offline, or undefined if it is online. */
  offlineReason(machine: Machine): Promise<string | undefined>;
}

/** @param say receives the reason why an agent is offline, which AWS does not report. */
export function createAgents(
  machines: Pick<Machines, 'run'>,
  { rights, say }: { readonly rights: Authorizer; readonly say: (line: string) => void },
): Agents {
  /** Expiry of the last successful connectivity check by instance ID, in ms since the epoch. */
  const reachedUntil = new Map<string, number>();
  const findOfflineReason = async (machine: Machine): Promise<string | undefined> => {
    const missing = await rights.missing(machine, ACTIONS);
    if (missing.length > 0) return `its role ${machine.roleName} lacks ${missing.join(', ')}`;
    if ((reachedUntil.get(machine.instanceId) ?? 0) > Date.now()) return undefined;
    const unreached = await findUnreachableServices(machines, machine);
    // Current agents need only one messaging endpoint: they fall back from ssmmessages to ec2messages.
    if (!unreached.includes('ssm') && unreached.length < 2) {
      reachedUntil.set(machine.instanceId, Date.now() + CONNECTIVITY_CACHE_MS);
      return undefined;
    }
    return `it cannot reach port 443 of ${unreached.map((service) => hostOf(service, machine)).join(', ')}`;
  };
  return {
    offlineReason: async (machine) => {
      const why = await findOfflineReason(machine).catch((error: unknown) => String(error));
      if (why !== undefined) say(`${machine.name} is not registered with Systems Manager: ${why}`);
      return why;
    },
  };
}

function hostOf(service: string, { region }: Machine): string {
  return `${service}.${region}.amazonaws.com`;
}

/** Opens a TCP connection to each endpoint from the instance, which exercises DNS, routes and security groups. */
async function findUnreachableServices(machines: Pick<Machines, 'run'>, machine: Machine): Promise<readonly string[]> {
  const attempts = ['ssm', 'ssmmessages', 'ec2messages'].map((service) => {
    const open = `exec 3<>/dev/tcp/${hostOf(service, machine)}/443`;
    return `{ timeout ${CONNECT_SECONDS_MAX} bash -c '${open}' 2>/dev/null || echo ${service}; } &`;
  });
  const { stdout } = await machines.run(machine.instanceId, `${attempts.join('\n')}\nwait`, CONNECT_SECONDS_MAX * 3);
  return stdout.split('\n').filter((line) => line !== '');
}
