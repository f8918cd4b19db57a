/** Runs `picl-idp cluster restore`: finds the backup, states the consequences, asks, and replaces the data. */

import type { Totals } from '../../../app/store-move/ports.ts';
import { journalArn } from '../../../lib/model/names.ts';
import { servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { confirmByName, type Prompt } from '../../project/this-process.ts';
import { type AuroraWriter, openAurora, reachWriter } from '../aurora/access.ts';
import { describeRestorePause } from '../aurora/pause.ts';
import { logInToWriter } from '../aurora/setup.ts';
import { type Backup, findPointInTime, findSnapshot } from './backups.ts';
import { checkJournals, describeWhatWentBack } from './journal-check.ts';
import { type Restore, readRestoreMarker, replaceData } from './replace-data.ts';
import { hasTemporaryCluster, temporaryName } from './temporary-cluster.ts';

export interface RestoreOptions {
  /** In ms since 1970. */
  readonly to?: number;
  /** Used instead of `to`. */
  readonly snapshot?: string;
  readonly thoughUnrecorded: boolean;
  readonly dryRun: boolean;
}

interface Terminal {
  readonly print: (line: string) => void;
  readonly prompt: Prompt;
}

export async function restore(
  environment: Environment,
  options: RestoreOptions,
  { print, prompt }: Terminal,
): Promise<{ to: string; dryRun: boolean; isUnrecorded?: boolean; totals?: Totals }> {
  const { dryRun, thoughUnrecorded } = options;
  const { name } = environment;
  await using cleanup = new AsyncDisposableStack();
  const access = await openAurora(environment, cleanup);
  const writer = await reachWriter(access);
  const { database: live } = await logInToWriter(writer, cleanup);
  await readRestoreMarker({ writer, live });
  const backup = await findBackup(environment, writer, options);
  const journals = servingRegions(environment)
    .toSorted((a, b) => Number(b.name === writer.region) - Number(a.name === writer.region))
    .map((region) => journalArn(environment, region));
  const temporary = { access, backup, name: temporaryName(environment, backup.time), print };
  const planned = { temporary, writer, live, journals, thoughUnrecorded };
  for (const line of await describeConsequences(planned)) print(line);
  if (dryRun) return { to: new Date(backup.time).toISOString(), dryRun };
  await confirmByName(prompt, 'restore', name);

  const { time, isUnrecorded, totals } = await replaceData(planned, cleanup);
  const to = new Date(time).toISOString();
  print(
    `${name} is restored to ${to}. Reapply later changes to storage nodes, except nodes reset, then run npx picl-idp doctor ${name}.`,
  );
  if (isUnrecorded) print(describeWhatWentBack(to));
  return { to, dryRun, isUnrecorded, totals };
}

function findBackup(
  environment: Environment,
  writer: AuroraWriter,
  { to = 0, snapshot }: RestoreOptions,
): Promise<Backup> {
  if (snapshot !== undefined) return findSnapshot({ environment, writer }, snapshot);
  const isRestoredIn = (region: string) => hasTemporaryCluster(region, temporaryName(environment, to));
  return findPointInTime({ environment, writer }, to, isRestoredIn);
}

/** @throws Error if the journals are known to be incomplete, unless `thoughUnrecorded` is set. */
async function describeConsequences(planned: Restore): Promise<readonly string[]> {
  const { temporary, writer, live, thoughUnrecorded } = planned;
  const { access, backup } = temporary;
  const isSnapshot = backup.kind === 'snapshot';
  const state = isSnapshot ? `THE SNAPSHOT ${backup.arn}` : new Date(backup.time).toISOString();
  return [
    `${access.environment.name}: THE DATABASE WILL BE RESTORED TO ${state}. All regions return 503 while the data is copied.`,
    'Accounts created since then are lost. All users are signed out.',
    'Deleted accounts stay deleted. Users who set a password since then must reset it by email.',
    thoughUnrecorded
      ? 'However, deletions, passwords, second factors, used codes, recovery keys and operator locks can go back to that time if a journal is incomplete.'
      : 'Second factors, recovery keys and operator locks stay as they are now.',
    isSnapshot
      ? "The journals are checked once RDS has restored the snapshot, because only its data shows the snapshot's time."
      : (await checkJournals(planned, backup.time)).text,
    backup.isOfEarlierCluster
      ? 'The backup is of an earlier cluster, so writes are paused at once, for as long as RDS takes to restore it.'
      : `${await describeRestorePause(live, [writer, writer])} This assumes that the backup is as large as today's data.`,
  ];
}
