/**
 * The CQL steps of a full-cluster restore: lock services out of the old cluster, and reopen the restored cluster after
 * replaying the journals (the account changes that a restore must not undo).
 */

import { servingRegions } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { type CqlSession, openCqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { initializeCluster } from '../../../../app/cassandra/admin/initialize-cluster.ts';
import type { CassandraRole } from '../../../../app/cassandra/admin/logins.ts';
import { revokePermissions, unplannedRoleFix } from '../../../../app/cassandra/admin/steps/roles.ts';
import { ClusterRefused, waitForCondition } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { explain } from '../../../../app/platform/text/explain.ts';
import { enableSecurity } from '../../../../app/storage/cassandra/security-gate.ts';
import type { JournalEntry } from '../../../../app/storage/journal/entries.ts';
import { openJournal } from '../../../../app/storage/journal/journal.ts';
import { replayEntries, replayEntry } from '../../../../app/storage/journal/replay.ts';
import { processLabel } from '../../../project/this-process.ts';
import { type ClusterTarget, readAllLogins } from '../../cluster/target.ts';
import type { ClusterContext } from '../operation.ts';
import { repairAll } from '../repair/steps.ts';
import { openSession } from '../session.ts';
import { STEPS } from '../step-names.ts';
import { runStep } from '../steps.ts';
import { completeJournals, journalNodeRevocations } from './journals.ts';
import { withStore } from './operator-store.ts';

/**
 * How long after revoking permissions the last account event can appear. Nodes cache permissions for 10 s, and the
 * event feed delays an event by 15 s.
 */
const EVENT_SETTLE_MS = 27_000;
/** Allows for nodes that have just started, and for the load balancer's health checks. */
const RETRY_TIMEOUT_MS = 300_000;
const REPLAY_CONCURRENCY = 16;

/**
 * The tables that a restore truncates, because they hold credentials or data tied to credentials. The email queue is
 * included because emails contain one-time codes.
 */
export const CREDENTIAL_TABLES = [
  'sessions',
  'account_sessions',
  'one_time_tokens',
  'newest_tokens',
  'devices',
  'session_devices',
  'device_commands',
  'mails',
  'newest_mails',
];

interface RestoreSettings {
  /** Time of the backup, in ms. */
  readonly at: number;
  /** Continues with the available journal entries if the cluster or a journal is unreachable. */
  readonly thoughUnrecorded: boolean;
}

/**
 * Revokes the services' permissions and copies the last events to the journals.
 * @throws ClusterRefused if either fails.
 */
export function closeCluster(context: ClusterContext, { at, thoughUnrecorded }: RestoreSettings): Promise<void> {
  const { target, clock, onProgress } = context;
  const step = STEPS.closeCluster;
  const onFailure = (error: unknown) => {
    if (thoughUnrecorded) return onProgress({ ...step, state: 'warning', detail: explain(error) });
    throw new ClusterRefused(
      `cannot save the cluster's last events: ${explain(error)}. Pass --though-unrecorded to continue with the journals as they are, or run npx picl-idp cluster init to reopen a cluster that still has its volumes`,
    );
  };
  return runStep(step, context, async () => {
    const logins = await readAllLogins(target);
    await withSession(target, (session) => revokePermissions(session, logins)).catch(onFailure);
    await clock.sleep(EVENT_SETTLE_MS);
    await completeJournals(target, at).catch(onFailure);
    await journalNodeRevocations(target).catch(onFailure);
  });
}

/**
 * Repairs the restored cluster, updates its schema and role passwords, reapplies revocations, and grants services
 * access.
 */
export async function openRestored(
  baseContext: ClusterContext,
  { at, thoughUnrecorded }: RestoreSettings,
): Promise<void> {
  // The restored cluster has the role passwords from the time of the backup.
  const context = {
    ...baseContext,
    target: { ...baseContext.target, login: (role: CassandraRole) => baseContext.target.login(role, at) },
  };
  const { target, plan, hosts, clock, onProgress } = context;
  await runStep(STEPS.logIn, context, (onWaiting) =>
    waitForCondition({ what: "log in with the backup's password", timeoutMs: RETRY_TIMEOUT_MS, clock, onWaiting }, () =>
      withSession(target, async () => undefined),
    ),
  );
  // Repair before any LWT: the snapshots were taken minutes apart, so the nodes' Paxos states differ.
  await withSession(target, (session) => repairAll({ ...context, session }));
  const step = STEPS.openCluster;
  await runStep(step, context, async (onWaiting) => {
    const unplannedRoles = await initializeCluster({
      plan,
      hosts,
      clock,
      contact: target.contact,
      logins: await readAllLogins(target),
      atOnce: plan.nodes.length,
      ownerName: processLabel(),
      open: openCqlSession,
      onProgress: (progress) => progress.state === 'begun' && onWaiting(progress.title),
      beforePermissions: async () => {
        await deleteCredentials(context);
        await skipLostUids(context, at);
        for (const [region, location] of target.journals)
          await replayJournal({ region, location, thoughUnrecorded }, context);
      },
    });
    for (const role of unplannedRoles)
      onProgress({ ...step, state: 'warning', detail: `role ${role} is not planned; ${unplannedRoleFix(role)}` });
  });
}

/** Uses a new connection each time, because a restore replaces both the nodes and the passwords. */
async function withSession(target: ClusterTarget, use: (session: CqlSession) => Promise<void>): Promise<undefined> {
  const session = await openSession(target, await target.login('operator'));
  await use(session).finally(() => session.close());
}

function deleteCredentials(context: ClusterContext): Promise<void> {
  return runStep(STEPS.deleteCredentials, context, () =>
    withSession(context.target, async (session) => {
      for (const table of CREDENTIAL_TABLES) await session.change(`TRUNCATE picl.${table}`);
    }),
  );
}

/** A user with a reused uid could read or wipe another user's Sync records. */
function skipLostUids(context: ClusterContext, backupAt: number): Promise<void> {
  const { target, clock } = context;
  const [region = ''] = servingRegions(context.plan);
  const step = STEPS.skipLostUids;
  return runStep(step, context, (onWaiting) =>
    waitForCondition({ what: step.title, timeoutMs: RETRY_TIMEOUT_MS, clock, onWaiting }, () =>
      withStore(target, region, (store) => store.skipLostUids(backupAt)).then(() => undefined),
    ),
  );
}

/**
 * Replays a region's entire journal, including entries older than the backup. The backup may have been taken during an
 * earlier restore, before those entries were replayed.
 */
function replayJournal(
  { region, location, thoughUnrecorded }: { region: string; location: string; thoughUnrecorded: boolean },
  context: ClusterContext,
): Promise<void> {
  const { target, clock, onProgress } = context;
  const step = STEPS.replayJournal(region);
  async function* readEntries() {
    try {
      yield* openJournal(location).read(0);
    } catch (error) {
      if (!thoughUnrecorded) throw error;
      onProgress({ ...step, state: 'warning', detail: `the journal could only be read in part: ${explain(error)}` });
    }
  }
  return runStep(step, context, (onWaiting) =>
    withStore(target, region, async (store) => {
      let hasSecurityRecords = false;
      const replay = async (entry: JournalEntry) => {
        let outcome: Awaited<ReturnType<typeof replayEntry>>;
        await waitForCondition({ what: step.title, timeoutMs: RETRY_TIMEOUT_MS, clock, onWaiting }, async () => {
          outcome = await replayEntry(entry, { store, accountsHost: target.accountsHost, now: clock.now });
          return undefined;
        });
        hasSecurityRecords ||= entry.kind === 'security';
        return outcome;
      };
      const counts = await replayEntries(readEntries(), {
        replay,
        atOnce: REPLAY_CONCURRENCY,
        clock,
        onProgress: onWaiting,
      });
      // The backup may predate the `cluster migrate` that enabled account security.
      if (hasSecurityRecords) await withSession(target, enableSecurity);
      return `accounts ${counts}`;
    }),
  );
}
