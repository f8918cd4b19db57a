/**
 * `cassandra-node admit`: allows Cassandra to start on an empty or restored volume, and sets how the node joins the
 * cluster (its join mode).
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Argument, Command } from 'commander';
import * as z from 'zod';
import type { Environment } from '../../../platform/settings/config.ts';
import { readCassandraNodeConfig } from '../config.ts';
import { isRestore, JOIN_MODES, type JoinMode, readJoinMode, writeJoinMode } from './joining.ts';
import { admitRestored, awaitsRestore } from './restored.ts';
import { hasCassandraData, openVolume, recordLastSeenTime, type VolumeConfig } from './volume.ts';

/**
 * - `empty`: the volume has no data, and the node is waiting for a join mode.
 * - `restored`: the volume was created from a snapshot, and the node is waiting for a join mode.
 * - `admitted`: this call set the join mode, and Cassandra is starting.
 * - `joining`: an earlier call set the join mode, and the node has not joined yet.
 * - `has-rows`: the volume has data, so the node needs no admission. Nothing was changed.
 */
export const admissionResult = z.object({ state: z.enum(['empty', 'restored', 'admitted', 'joining', 'has-rows']) });
export type Admission = z.infer<typeof admissionResult>['state'];

const execFileAsync = promisify(execFile);
/** Uses `restart` because systemd ignores `start` while the unit is waiting for an automatic restart. */
const START_CASSANDRA = ['restart', '--no-block', 'picl-idp-cassandra.service'];
const START_TIMEOUT_MS = 10_000;

interface CommandDeps {
  readonly environment: Environment;
  readonly print: (text: string) => void;
}

export function admitCommand({ environment, print }: CommandDeps): Command {
  return new Command('admit')
    .description('Allows this node to start on an empty or restored volume, and sets its join mode. Prints JSON.')
    .addArgument(
      new Argument('[mode]', 'the join mode; omit it to print the state without changing it').choices(JOIN_MODES),
    )
    .action(async (mode: JoinMode | undefined) => {
      const startCassandra = () => execFileAsync('systemctl', START_CASSANDRA, { timeout: START_TIMEOUT_MS });
      const state = await admitNode(readCassandraNodeConfig(environment), { mode, startCassandra });
      print(JSON.stringify({ state }));
    });
}

interface AdmitOptions {
  /** If undefined, only reports the state. */
  readonly mode: JoinMode | undefined;
  /** Starts Cassandra immediately. Otherwise systemd would retry the refused start after 30 seconds. */
  readonly startCassandra: () => Promise<unknown>;
}

/** @throws StartRefused while the node's volume is not mounted. */
export async function admitNode(config: VolumeConfig, { mode, startCassandra }: AdmitOptions): Promise<Admission> {
  const folder = await openVolume(config);
  if (await awaitsRestore(folder)) {
    if (!isRestore(mode)) return 'restored';
    // Reset the last-seen time, so that the startup check for long downtime passes. `ring restore` has already checked
    // the age of the backup.
    await recordLastSeenTime(folder, Date.now());
    await admitRestored(folder, mode);
    await startCassandra();
    return 'admitted';
  }
  const storedMode = await readJoinMode(folder);
  if (storedMode !== undefined && (mode === undefined || mode === storedMode)) return 'joining';
  // Data that was already streamed stays valid, so keep the join mode that it was streamed under.
  if (await hasCassandraData(folder)) return storedMode === undefined ? 'has-rows' : 'joining';
  if (mode === undefined || isRestore(mode)) return 'empty';
  await writeJoinMode(folder, mode);
  await startCassandra();
  return 'admitted';
}
