/**
 * Node commands for topology changes and upgrades. The JMX operations can outlast the request timeout, so callers
 * repeat a command until it returns `done`.
 */

import * as z from 'zod';
import { NO_PARAMETERS, nodeCommand } from '../commands/node-command.ts';
import { markJoined } from '../configuration/joining.ts';
import { jmxExec, jmxRead, ManagementError } from '../management/client.ts';
import { extraSeed } from './extra-seed.ts';

const SERVICE = 'org.apache.cassandra.db:type=StorageService';
const COMPACTIONS = 'org.apache.cassandra.db:type=CompactionManager';
/**
 * Timeout of a JMX request. An operation that takes longer continues in Cassandra, and repeating the command reports
 * its state.
 */
const JMX_TIMEOUT_MS = 15_000;
const RUNNING = { state: 'running' } as const;
const DONE = { state: 'done' } as const;
const resultSchema = z.object({ state: z.enum(['running', 'done']) });

const compactions = jmxRead(COMPACTIONS, { Compactions: z.array(z.record(z.string(), z.string())) });

export const MEMBERSHIP_COMMANDS = {
  cleanup: rewriteCommand('Deletes data that this node no longer owns from a keyspace (nodetool cleanup).', {
    task: 'Cleanup',
    operation: 'forceKeyspaceCleanup(java.lang.String,[Ljava.lang.String;)',
    parameters: [[]],
  }),
  'upgrade-files': rewriteCommand("Rewrites a keyspace's SSTables in the current format (nodetool upgradesstables).", {
    task: 'Upgrade sstables',
    operation: 'upgradeSSTables(java.lang.String,boolean,[Ljava.lang.String;)',
    parameters: [true, []],
  }),
  'extra-seed': extraSeed,
  join: nodeCommand({
    description: 'Joins the cluster after a start with join_ring=false, and accepts CQL clients.',
    parameters: NO_PARAMETERS,
    resultSchema,
    jmxTimeoutMs: JMX_TIMEOUT_MS,
    run: async ({ management, folders }) => {
      const call = (operation: string) =>
        management.request(jmxExec(SERVICE, { operation, parameters: [] }, z.unknown()));
      const result = await toOperationState(call('joinRing()').then(() => call('startNativeTransport()')));
      // Record the join on the volume. Otherwise the next restart would use join_ring=false again.
      if (result === DONE && folders !== undefined) await markJoined(folders.data);
      return result;
    },
  }),
  leave: nodeCommand({
    description: "Streams this node's data to its peers and leaves the cluster (nodetool decommission).",
    parameters: NO_PARAMETERS,
    resultSchema,
    jmxTimeoutMs: JMX_TIMEOUT_MS,
    run: async ({ management }) => {
      const [{ OperationMode: mode }] = await management.request(jmxRead(SERVICE, { OperationMode: z.string() }));
      if (mode === 'DECOMMISSIONED') return DONE;
      if (mode === 'LEAVING') return RUNNING;
      // Force the decommission: the caller has checked that enough replicas remain.
      return toOperationState(
        management.request(jmxExec(SERVICE, { operation: 'decommission', parameters: [true] }, z.unknown())),
      );
    },
  }),
  forget: nodeCommand({
    description: 'Removes a dead node and re-replicates its ranges (nodetool removenode).',
    parameters: z.strictObject({ address: z.ipv4() }),
    resultSchema,
    jmxTimeoutMs: JMX_TIMEOUT_MS,
    run: async ({ management }, { address }) => {
      const [{ EndpointToHostId: members, LeavingNodes: leaving }] = await management.request(
        jmxRead(SERVICE, { EndpointToHostId: z.record(z.string(), z.string()), LeavingNodes: z.array(z.string()) }),
      );
      const hostId = members[address];
      if (hostId === undefined) return DONE;
      if (leaving.includes(address)) return RUNNING;
      return toOperationState(
        management.request(jmxExec(SERVICE, { operation: 'removeNode', parameters: [hostId] }, z.unknown())),
      );
    },
  }),
};

interface Rewrite {
  /** The task type in Cassandra's list of compactions. */
  readonly task: string;
  readonly operation: string;
  /** The arguments that follow the keyspace. */
  readonly parameters: readonly unknown[];
}

/**
 * Builds a command that rewrites a keyspace's SSTables. Cassandra skips SSTables that need no work, so repeating a
 * finished command has no effect.
 */
function rewriteCommand(description: string, { task, operation, parameters }: Rewrite) {
  return nodeCommand({
    description,
    parameters: z.strictObject({ keyspace: z.string().regex(/^\w{1,48}$/) }),
    resultSchema,
    jmxTimeoutMs: JMX_TIMEOUT_MS,
    run: async ({ management }, { keyspace }) => {
      const [{ Compactions: activeTasks }] = await management.request(compactions);
      if (activeTasks.some(({ taskType }) => taskType === task)) return RUNNING;
      // A nonzero result means that the operation was aborted.
      const succeeded = z.literal(0);
      return toOperationState(
        management.request(jmxExec(SERVICE, { operation, parameters: [keyspace, ...parameters] }, succeeded)),
      );
    },
  });
}

/** Treats a timeout as `running`. @throws ManagementError if Cassandra returns an error. */
async function toOperationState(work: Promise<unknown>): Promise<typeof RUNNING | typeof DONE> {
  try {
    await work;
    return DONE;
  } catch (error) {
    if (error instanceof ManagementError && error.code === 'UNREACHABLE') return RUNNING;
    throw error;
  }
}
