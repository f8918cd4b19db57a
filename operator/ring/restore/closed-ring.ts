/** What is done by CQL around a restore: the ring of before is closed, and the restored one opened once it has nothing that was ended since. */

import { ClusterRefused, gate } from '../../../app/operator/cluster/gate.ts';
import { initializeRing } from '../../../app/operator/cluster/initialize-ring.ts';
import type { RingRole } from '../../../app/operator/cluster/logins.ts';
import { openRingSession, type RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { otherRoleRemedy, revokeRights } from '../../../app/operator/cluster/steps/roles.ts';
import { explain } from '../../../app/operator/explain.ts';
import { eachOf } from '../../../app/platform/each-of.ts';
import { openJournal } from '../../../app/storage/journal/journal.ts';
import { loginsOf, type RingTarget } from '../../cluster/target.ts';
import { runner } from '../../this-process.ts';
import type { ClusterContext } from '../operation.ts';
import { repairAll } from '../repair/steps.ts';
import { openSession } from '../session.ts';
import { STEPS } from '../step-names.ts';
import { takeStep } from '../steps.ts';
import { completeJournals } from './journals.ts';
import { withStore } from './operator-store.ts';
import { type Replayed, replayEntry } from './replay.ts';

/** Nodes remember rights for 10 s, and the feed withholds an event for 15. */
const LAST_EVENT_MS = 27_000;
/** For nodes that have just started, and a balancer that has to notice them. */
const ANSWER_MS_MAX = 300_000;
const ENTRIES_AT_ONCE = 16;
const TOLD_EVERY = 1000;
/** The ring refuses the writes of a clock that is further ahead. */
const AHEAD_MS_MAX = 3_600_000;

/** All that gives access, or belongs to something that does. Mails that wait have codes in them. */
export const CREDENTIAL_TABLES = [
  ...['sessions', 'account_sessions', 'one_time_tokens', 'newest_tokens'],
  ...['devices', 'session_devices', 'device_commands', 'mails', 'newest_mails'],
];

interface Restore {
  /** Of the backup, in ms. */
  readonly at: number;
  /** Goes on with what the journals have, where a ring or a journal does not answer. */
  readonly thoughUnrecorded: boolean;
}

/**
 * Has the ring of before take no more changes, and saves its last ones.
 * @throws ClusterRefused when it does not succeed.
 */
export function closeRing(context: ClusterContext, { at, thoughUnrecorded }: Restore): Promise<void> {
  const { target, clock, onProgress } = context;
  const step = STEPS.closeCluster;
  const failed = (error: unknown) => {
    if (thoughUnrecorded) return onProgress({ ...step, state: 'warning', detail: explain(error) });
    throw new ClusterRefused(
      `the last events of the ring cannot be saved: ${explain(error)}. --though-unrecorded goes on with what the journals have; picl-idp cluster init opens a ring again that has its volumes`,
    );
  };
  return takeStep(step, context, async () => {
    const logins = await loginsOf(target);
    await withSession(target, (session) => revokeRights(session, logins)).catch(failed);
    await clock.sleep(LAST_EVENT_MS);
    await completeJournals(target, at).catch(failed);
  });
}

/** Repairs a restored ring, gives it today's schema and passwords, ends what was ended since, and lets services in. */
export async function openRestored(given: ClusterContext, { at, thoughUnrecorded }: Restore): Promise<void> {
  // It knows the passwords of its night.
  const context = { ...given, target: { ...given.target, login: (role: RingRole) => given.target.login(role, at) } };
  const { target, plan, hosts, clock, onProgress } = context;
  await takeStep(STEPS.logIn, context, (onWaiting) =>
    gate({ what: 'a login with the password that the backup has', msMax: ANSWER_MS_MAX, clock, onWaiting }, () =>
      withSession(target, async () => undefined),
    ),
  );
  // Before any conditional write: the nodes are of different minutes, and each knows other decisions.
  await withSession(target, (session) => repairAll({ ...context, session }));
  const step = STEPS.openCluster;
  await takeStep(step, context, async (onWaiting) => {
    const otherRoles = await initializeRing({
      ...{ plan, hosts, clock, contact: target.contact, logins: await loginsOf(target) },
      ...{ atOnce: plan.nodes.length, runner: runner(), open: openRingSession },
      onProgress: (progress) => progress.state === 'begun' && onWaiting(progress.step),
      beforeRights: async () => {
        await endSessions(context);
        for (const [region, place] of target.journals)
          await replayJournal({ region, place, thoughUnrecorded }, context);
      },
    });
    for (const role of otherRoles)
      onProgress({ ...step, state: 'warning', detail: `role ${role} is not planned; ${otherRoleRemedy(role)}` });
  });
}

/** Uses a new connection each time, because a restore replaces both the nodes and the passwords. */
async function withSession(target: RingTarget, use: (session: RingSession) => Promise<void>): Promise<undefined> {
  const session = await openSession(target, await target.login('operator'));
  await use(session).finally(() => session.close());
}

function endSessions(context: ClusterContext): Promise<void> {
  return takeStep(STEPS.deleteCredentials, context, () =>
    withSession(context.target, async (session) => {
      for (const table of CREDENTIAL_TABLES) await session.change(`TRUNCATE picl.${table}`);
    }),
  );
}

/** All of it, not only what is newer than the backup: that may be of a ring which was half restored itself. */
function replayJournal(
  { region, place, thoughUnrecorded }: { readonly region: string; readonly place: string } & Omit<Restore, 'at'>,
  context: ClusterContext,
): Promise<void> {
  const { target, clock, onProgress } = context;
  const step = STEPS.replayJournal(region);
  async function* readable() {
    try {
      yield* openJournal(place).read(0);
    } catch (error) {
      if (!thoughUnrecorded) throw error;
      onProgress({ ...step, state: 'warning', detail: `it cannot be read to its end: ${explain(error)}` });
    }
  }
  return takeStep(step, context, (onWaiting) =>
    withStore(target, region, async (store) => {
      const changed: Record<Replayed, Set<string>> = { deleted: new Set(), verified: new Set(), mustReset: new Set() };
      let [entries, highest] = [0, 0];
      await eachOf(readable(), { atOnce: ENTRIES_AT_ONCE }, async (entry) => {
        await gate({ what: step.title, msMax: ANSWER_MS_MAX, clock, onWaiting }, async () => {
          const replayed = await replayEntry(entry, { store, accountsHost: target.accountsHost, now: clock.now });
          if (replayed !== undefined && 'uid' in entry) changed[replayed].add(entry.uid);
          return undefined;
        });
        if ('generation' in entry) highest = Math.max(highest, entry.generation);
        entries += 1;
        if (entries % TOLD_EVERY === 0) onWaiting(`${entries} entries so far`);
      });
      // Generations are times: the next ones must be above that of a dbwriter whose clock was ahead.
      if (highest > clock.now()) {
        onWaiting('for the time of the highest generation');
        await clock.sleep(Math.min(highest - clock.now(), AHEAD_MS_MAX));
      }
      return `accounts deleted: ${changed.deleted.size}, verified: ${changed.verified.size}, whose password must be reset: ${changed.mustReset.size}`;
    }),
  );
}
