/** Copies the account changes that a fenced region has missed, before it serves sign-ins again. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { CqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { retry } from '../../../app/platform/concurrency/waiting.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';

/** Small enough that a page of stale rows is repaired within Cassandra's read timeout. */
const PAGE_ROWS = 200;
const PROGRESS_ROWS = 50_000;
/** Nodes that have just reconnected drop requests for some seconds. */
const ATTEMPTS_MAX = 10;
const RETRY_DELAY_MS = 2000;

type Session = Pick<CqlSession, 'read'>;

/** Reads every account at EACH_QUORUM, whose read repair updates a quorum in each region. @throws ClusterRefused */
export async function catchUpAccounts(session: Session, onProgress: (rows: number) => void): Promise<void> {
  let page = await readPage(session, STATEMENTS.firstAccounts, [PAGE_ROWS]);
  for (let rows = PAGE_ROWS; page.length === PAGE_ROWS; rows += PAGE_ROWS) {
    if (rows % PROGRESS_ROWS === 0) onProgress(rows);
    page = await readPage(session, STATEMENTS.accountsAfter, [page.at(-1)?.['normalized_email'], PAGE_ROWS]);
  }
}

async function readPage(session: Session, cql: string, parameters: readonly unknown[]) {
  const read = () => session.read(cql, parameters, { consistency: 'each-quorum' });
  // If the link fails during the repair, a spare local replica can acknowledge it. The second read detects that.
  return retry(() => read().then(read), {
    shouldRetry: (error, attempt) => error instanceof StoreUnavailable && attempt < ATTEMPTS_MAX,
    pause: () => sleep(RETRY_DELAY_MS),
  }).catch((error: unknown) => {
    if (!(error instanceof StoreUnavailable)) throw error;
    throw new ClusterRefused(
      `the region stays fenced, because the accounts could not be copied to it (${error.message}): check both regions and any witness with npx picl-idp doctor, then try again`,
    );
  });
}
