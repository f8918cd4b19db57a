/** Checks that the journals have everything that was revoked since a backup, and says what a restore undoes if not. */

import { explain } from '../../../app/platform/text/explain.ts';
import { openJournal } from '../../../app/storage/journal/journal.ts';
import { summarizeJournal } from '../../cassandra/ring/restore/journals.ts';
import type { AuroraWriter } from '../aurora/access.ts';
import type { TemporaryCluster } from './temporary-cluster.ts';

export interface JournalCheck {
  readonly temporary: TemporaryCluster;
  readonly writer: AuroraWriter;
  /** The journal of each region, starting with the writer's. */
  readonly journals: readonly string[];
  readonly thoughUnrecorded: boolean;
}

/**
 * @param to the time of the backup, in ms since 1970.
 * @throws Error if the journals are incomplete, unless `thoughUnrecorded` is set.
 */
export async function checkJournals(check: JournalCheck, to: number): Promise<{ text: string; isComplete: boolean }> {
  const { journals, thoughUnrecorded } = check;
  // Only the cluster that had the accounts at that time has the event feed that fills a journal's missing start.
  const hasFeed = check.temporary.backup.kind === 'live';
  const summary = await summarizeJournal(journals, { from: to, now: Date.now() }).catch(
    (error: unknown) => `cannot be read (${explain(error)})`,
  );
  if (typeof summary === 'object' && (hasFeed || !summary.startsLate)) {
    const counts = `Journaled since then: deletions ${summary.deletions}, new passwords ${summary.passwords}.`;
    return { text: counts + (await describeLoss(check, to)), isComplete: true };
  }
  const reason = typeof summary === 'string' ? summary : `do not reach back to ${new Date(to).toISOString()}`;
  const problem = `the journals ${reason}, so newer second factors, recovery keys and locks may be lost, and used codes, deleted accounts and replaced passwords may come back`;
  if (thoughUnrecorded) return { text: `WARNING: ${problem}.`, isComplete: false };
  throw new Error(`${problem}: pass --though-unrecorded to restore anyway`);
}

/** Only the operator knows when the cluster was lost, and so whether its journal had stopped before. */
async function describeLoss({ journals, temporary, writer }: JournalCheck, to: number): Promise<string> {
  const clusterCreatedAt = Number(writer.cluster.ClusterCreateTime ?? 0);
  if (!temporary.backup.isOfEarlierCluster || to >= clusterCreatedAt) return '';
  let lastAt = to;
  for (const journal of journals)
    for await (const { at } of openJournal(journal).read(to)) if (at < clusterCreatedAt) lastAt = Math.max(lastAt, at);
  return ` The lost cluster is recorded until ${new Date(lastAt).toISOString()}. Repeat any later revocation, and all revocations of storage nodes since the backup.`;
}

export function describeWhatWentBack(time: string): string {
  return `WARNING: unrecorded changes since ${time} went back. Accounts deleted since then exist again, replaced passwords and used backup codes work again, and second factors, recovery keys and operator locks are as they were then. Tell your users, and repeat your deletions and locks.`;
}
