/** What ring nodes do when they or others come or go, and after an upgrade. Each is called until it is done: Cassandra answers only then. */

import * as z from 'zod';
import { NO_PARAMETERS, nodeCommand } from '../commands/node-command.ts';
import { noteMember } from '../configuration/joining.ts';
import { executes, ManagementError, reads } from '../management/client.ts';

const SERVICE = 'org.apache.cassandra.db:type=StorageService';
const COMPACTIONS = 'org.apache.cassandra.db:type=CompactionManager';
/** What takes longer goes on, and is looked at by the next call. */
const CALL_MS_MAX = 15_000;
const RUNNING = { state: 'running' } as const;
const DONE = { state: 'done' } as const;
const answer = z.object({ state: z.enum(['running', 'done']) });

const compactions = reads(COMPACTIONS, { Compactions: z.array(z.record(z.string(), z.string())) });

export const MEMBERSHIP_COMMANDS = {
  cleanup: rewriteCommand('Deletes the rows of a keyspace that other nodes have now.', {
    task: 'Cleanup',
    operation: 'forceKeyspaceCleanup(java.lang.String,[Ljava.lang.String;)',
    parameters: [[]],
  }),
  'upgrade-files': rewriteCommand('Rewrites the files of a keyspace that an older version of Cassandra wrote.', {
    task: 'Upgrade sstables',
    operation: 'upgradeSSTables(java.lang.String,boolean,[Ljava.lang.String;)',
    parameters: [true, []],
  }),
  join: nodeCommand({
    description: 'Has a node that stayed aside for its repair join the ring, and take clients.',
    parameters: NO_PARAMETERS,
    answer,
    questionMsMax: CALL_MS_MAX,
    run: async ({ management, folders }) => {
      const call = (operation: string) => management.ask(executes(SERVICE, { operation, parameters: [] }, z.unknown()));
      const end = await endOf(call('joinRing()').then(() => call('startNativeTransport()')));
      // Or it would start aside again, with nobody to bring it in.
      if (end === DONE && folders !== undefined) await noteMember(folders.data);
      return end;
    },
  }),
  leave: nodeCommand({
    description: 'Has this node leave its ring for good: it gives its rows to others first.',
    parameters: NO_PARAMETERS,
    answer,
    questionMsMax: CALL_MS_MAX,
    run: async ({ management }) => {
      const [{ OperationMode: mode }] = await management.ask(reads(SERVICE, { OperationMode: z.string() }));
      if (mode === 'DECOMMISSIONED') return DONE;
      if (mode === 'LEAVING') return RUNNING;
      // Whoever asks has made sure that enough replicas are left.
      return endOf(management.ask(executes(SERVICE, { operation: 'decommission', parameters: [true] }, z.unknown())));
    },
  }),
  forget: nodeCommand({
    description: 'Takes a dead node out of the ring for good: others take its part, and its rows from each other.',
    parameters: z.strictObject({ address: z.ipv4() }),
    answer,
    questionMsMax: CALL_MS_MAX,
    run: async ({ management }, { address }) => {
      const [{ EndpointToHostId: members, LeavingNodes: leaving }] = await management.ask(
        reads(SERVICE, { EndpointToHostId: z.record(z.string(), z.string()), LeavingNodes: z.array(z.string()) }),
      );
      const hostId = members[address];
      if (hostId === undefined) return DONE;
      if (leaving.includes(address)) return RUNNING;
      return endOf(management.ask(executes(SERVICE, { operation: 'removeNode', parameters: [hostId] }, z.unknown())));
    },
  }),
};

interface Rewrite {
  /** As Cassandra lists it among its compactions. */
  readonly task: string;
  readonly operation: string;
  /** Those after the keyspace. */
  readonly parameters: readonly unknown[];
}

/** Files that need nothing are left alone, so that a call after the last one does nothing. */
function rewriteCommand(description: string, { task, operation, parameters }: Rewrite) {
  return nodeCommand({
    description,
    parameters: z.strictObject({ keyspace: z.string().regex(/^\w{1,48}$/) }),
    answer,
    questionMsMax: CALL_MS_MAX,
    run: async ({ management }, { keyspace }) => {
      const [{ Compactions: found }] = await management.ask(compactions);
      if (found.some(({ taskType }) => taskType === task)) return RUNNING;
      // Any other number says that it gave up.
      const succeeded = z.literal(0);
      return endOf(management.ask(executes(SERVICE, { operation, parameters: [keyspace, ...parameters] }, succeeded)));
    },
  });
}

/** @throws ManagementError when Cassandra refuses. */
async function endOf(work: Promise<unknown>): Promise<typeof RUNNING | typeof DONE> {
  try {
    await work;
    return DONE;
  } catch (error) {
    if (error instanceof ManagementError && error.code === 'UNREACHABLE') return RUNNING;
    throw error;
  }
}
