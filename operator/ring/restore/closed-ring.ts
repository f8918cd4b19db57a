/** What is done by CQL around a restore: the ring of before is closed, and the restored one opened once it has nothing that was ended since. */

import { ClusterRefused, gate } from '../../../app/operator/cluster/gate.ts';
import { initializeRing } from '../../../app/operator/cluster/initialize-ring.ts';
import type { RingRole } from '../../../app/operator/cluster/logins.ts';
import { openRingSession } from '../../../app/operator/cluster/ring-session.ts';
import { otherRoleRemedy, revokeRights } from '../../../app/operator/cluster/steps/roles.ts';
import { explain } from '../../../app/operator/explain.ts';
import { eachOf } from '../../../app/platform/each-of.ts';
import { openJournal } from '../../../app/storage/journal/journal.ts';
import { loginsOf } from '../../cluster/target.ts';
import { runner } from '../../this-process.ts';
import { repairAll } from '../repair/steps.ts';
import { takeStep } from '../steps.ts';
import { asOperator, type TargetParts } from '../work-on-ring.ts';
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
export function closeRing(parts: TargetParts, { at, thoughUnrecorded }: Restore): Promise<void> {
  const { target, clock, onProgress } = parts;
  const step = 'the ring is closed, and its last events are saved';
  const failed = (error: unknown) => {
    if (thoughUnrecorded) return onProgress({ step, state: 'warning', detail: explain(error) });
    throw new ClusterRefused(
      `the last events of the ring cannot be saved: ${explain(error)}. --though-unrecorded goes on with what the journals have; picl-idp cluster init opens a ring again that has its volumes`,
    );
  };
  return takeStep(step, parts, async () => {
    const logins = await loginsOf(target);
    await asOperator(target, (session) => revokeRights(session, logins)).catch(failed);
    await clock.sleep(LAST_EVENT_MS);
    await completeJournals(target, at).catch(failed);
  });
}

/** Repairs a restored ring, gives it today's schema and passwords, ends what was ended since, and lets services in. */
export async function openRestored(given: TargetParts, { at, thoughUnrecorded }: Restore): Promise<void> {
  // It knows the passwords of its night.
  const parts = { ...given, target: { ...given.target, login: (role: RingRole) => given.target.login(role, at) } };
  const { target, plan, hosts, clock, onProgress } = parts;
  await takeStep('the operator logs in', parts, (onWaiting) =>
    gate({ what: 'a login with the password that the backup has', msMax: ANSWER_MS_MAX, clock, onWaiting }, () =>
      asOperator(target, async () => undefined),
    ),
  );
  // Before any conditional write: the nodes are of different minutes, and each knows other decisions.
  await asOperator(target, (session) => repairAll({ ...parts, session }));
  const step = 'the ring is opened';
  await takeStep(step, parts, async (onWaiting) => {
    const otherRoles = await initializeRing({
      ...{ plan, hosts, clock, contact: target.contact, logins: await loginsOf(target) },
      ...{ atOnce: plan.nodes.length, runner: runner(), open: openRingSession },
      onProgress: (progress) => progress.state === 'begun' && onWaiting(progress.step),
      beforeRights: async () => {
        await endSessions(parts);
        for (const [region, place] of target.journals) await replayJournal({ region, place, thoughUnrecorded }, parts);
      },
    });
    for (const role of otherRoles)
      onProgress({ step, state: 'warning', detail: `role ${role} is not planned; ${otherRoleRemedy(role)}` });
  });
}

function endSessions(parts: TargetParts): Promise<void> {
  return takeStep('all sessions, tokens and devices end', parts, () =>
    asOperator(parts.target, async (session) => {
      for (const table of CREDENTIAL_TABLES) await session.change(`TRUNCATE picl.${table}`);
    }),
  );
}

/** All of it, not only what is newer than the backup: that may be of a ring which was half restored itself. */
function replayJournal(
  { region, place, thoughUnrecorded }: { readonly region: string; readonly place: string } & Omit<Restore, 'at'>,
  parts: TargetParts,
): Promise<void> {
  const { target, clock, onProgress } = parts;
  const what = `the journal of ${region} is replayed`;
  async function* readable() {
    try {
      yield* openJournal(place).read(0);
    } catch (error) {
      if (!thoughUnrecorded) throw error;
      onProgress({ step: what, state: 'warning', detail: `it cannot be read to its end: ${explain(error)}` });
    }
  }
  return takeStep(what, parts, (onWaiting) =>
    withStore(target, region, async (store) => {
      const changed: Record<Replayed, Set<string>> = { deleted: new Set(), verified: new Set(), mustReset: new Set() };
      let [entries, highest] = [0, 0];
      await eachOf(readable(), { atOnce: ENTRIES_AT_ONCE }, async (entry) => {
        await gate({ what, msMax: ANSWER_MS_MAX, clock, onWaiting }, async () => {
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
