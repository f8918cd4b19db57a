/** `cassandra-node admit`: lets a node start on a volume without rows, or with those of a backup, and says how it joins its ring. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Argument, Command } from 'commander';
import * as z from 'zod';
import type { Environment } from '../../platform/config.ts';
import { readRingNodeConfig } from '../config.ts';
import { isRestore, JOIN_MODES, type JoinMode, readJoinMode, writeJoinMode } from './joining.ts';
import { admitRestored, awaitsRestore } from './restored.ts';
import { hasRows, markSeen, openVolume, type VolumeConfig } from './volume.ts';

/**
 * - `empty`: its volume has no rows, and it waits until somebody says how it joins.
 * - `restored`: its volume was made of a backup, and it waits likewise.
 * - `admitted`: it waited, and starts now.
 * - `joining`: somebody said so before, and it has not joined yet.
 * - `has-rows`: its volume has rows, and it needs nobody's word. Nothing was changed.
 */
export const admissionAnswer = z.object({ state: z.enum(['empty', 'restored', 'admitted', 'joining', 'has-rows']) });
export type Admission = z.infer<typeof admissionAnswer>['state'];

const run = promisify(execFile);
/** Cassandra's unit. `restart`, since systemd takes no `start` while it waits to try again. */
const START_CASSANDRA = ['restart', '--no-block', 'picl-idp-cassandra.service'];
const START_MS_MAX = 10_000;

interface CommandParts {
  readonly environment: Environment;
  readonly print: (text: string) => void;
}

export function admitCommand({ environment, print }: CommandParts): Command {
  return new Command('admit')
    .description('Lets this node start on an empty or restored volume, and says how it joins its ring. Prints JSON.')
    .addArgument(new Argument('[mode]', 'how it joins; without it, nothing is changed').choices(JOIN_MODES))
    .action(async (mode: JoinMode | undefined) => {
      const startCassandra = () => run('systemctl', START_CASSANDRA, { timeout: START_MS_MAX });
      const state = await admitNode(readRingNodeConfig(environment), { mode, startCassandra });
      print(JSON.stringify({ state }));
    });
}

interface AdmitParts {
  /** Undefined: only to look. */
  readonly mode: JoinMode | undefined;
  /** Starts Cassandra now, which had been refused and would be tried again only after half a minute. */
  readonly startCassandra: () => Promise<unknown>;
}

/** @throws StartRefused while the node's volume is not mounted. */
export async function admitNode(config: VolumeConfig, { mode, startCassandra }: AdmitParts): Promise<Admission> {
  const folder = await openVolume(config);
  if (await awaitsRestore(folder)) {
    if (!isRestore(mode)) return 'restored';
    // Whoever restores it has looked at the backup's age.
    await markSeen(folder, Date.now());
    await admitRestored(folder, mode);
    await startCassandra();
    return 'admitted';
  }
  const said = await readJoinMode(folder);
  if (said !== undefined && (mode === undefined || mode === said)) return 'joining';
  // What it has streamed already stays good, and so does the word by which it did.
  if (await hasRows(folder)) return said === undefined ? 'has-rows' : 'joining';
  if (mode === undefined || isRestore(mode)) return 'empty';
  await writeJoinMode(folder, mode);
  await startCassandra();
  return 'admitted';
}
