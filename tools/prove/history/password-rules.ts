/**
 * Consistency rules that the fault-injection tests apply to passwords. All password fields come from one change,
 * acknowledged changes are not lost, and the generation (the password's version number) never decreases.
 */

import {
  type FinalAccount,
  type History,
  mayHaveHappened,
  type ObservedAccount,
  type Rule,
  type Violation,
} from './history.ts';
import { type AccountLog, findPasswordWrites, operationIds } from './split.ts';
import { readableFrom } from './timing.ts';

export function passwordViolations(log: AccountLog, history: History): readonly Violation[] {
  return [
    ...conflictingChanges(log),
    ...log.reads.flatMap((read) => (read.seen === undefined ? [] : wrongFields(log, read.seen, [read]))),
    ...log.finalStates.flatMap(({ seen }) => (seen === undefined ? [] : wrongFields(log, seen, []))),
    ...log.finalStates.flatMap((final) => lostChanges(log, final)),
    ...nonMonotonicReads(log, history),
  ];
}

/**
 * A password change is conditional on the generation that the client read. Of all changes that read the same
 * generation, at most one may succeed.
 */
function conflictingChanges(log: AccountLog): readonly Violation[] {
  const acknowledged = log.passwordChanges.filter(({ outcome }) => outcome === 'ok');
  const byGeneration = Map.groupBy(acknowledged, ({ uid, seenGeneration }) => `${uid} at generation ${seenGeneration}`);
  return [...byGeneration].flatMap(([accountAndGeneration, passwordChanges]) =>
    passwordChanges.length < 2
      ? []
      : [
          violation(
            log,
            'password-set-twice',
            passwordChanges,
            `${passwordChanges.length} passwords were set for ${accountAndGeneration}`,
          ),
        ],
  );
}

/** Observed password fields must all come from one change that may have been applied. */
function wrongFields(log: AccountLog, seen: ObservedAccount, reads: readonly { id: string }[]): readonly Violation[] {
  const writes = findPasswordWrites(log, seen.uid);
  const seenFields = Object.entries({ ...seen.fields, generation: String(seen.generation) });
  const wroteField = ({ password }: (typeof writes)[number], name: string, value: string) =>
    (name === 'generation' ? String(password.generation) : password.fields[name]) === value;
  const fullMatches = writes.filter((write) => seenFields.every(([name, value]) => wroteField(write, name, value)));
  if (fullMatches.some(mayHaveHappened)) return [];
  if (fullMatches.length > 0)
    return [
      violation(log, 'from-nobody', [...fullMatches, ...reads], `${seen.uid} has the password of a failed change`),
    ];
  const partialMatches = writes.filter((write) => seenFields.some(([name, value]) => wroteField(write, name, value)));
  const isMixed = seenFields.every(([name, value]) => partialMatches.some((write) => wroteField(write, name, value)));
  return [
    isMixed
      ? violation(
          log,
          'mixed-password',
          [...partialMatches, ...reads],
          `${seen.uid} mixes fields of ${partialMatches.length} password changes`,
        )
      : violation(log, 'from-nobody', [...partialMatches, ...reads], `${seen.uid} has a password that was never set`),
  ];
}

function lostChanges(log: AccountLog, { seen, region }: FinalAccount): readonly Violation[] {
  if (seen === undefined) return [];
  const acknowledged = log.passwordChanges.filter(({ uid, outcome }) => uid === seen.uid && outcome === 'ok');
  const lost = acknowledged.filter(({ password: { generation, fields } }) => {
    if (generation !== seen.generation) return generation > seen.generation;
    return Object.entries(fields).some(([name, value]) => seen.fields[name] !== value);
  });
  if (lost.length === 0) return [];
  const text = `${region} has generation ${seen.generation} of ${seen.uid}, but a later password was acknowledged`;
  return [violation(log, 'lost-write', lost, text)];
}

interface Observation {
  readonly id: string;
  readonly region: string;
  readonly invokedAt: number;
  readonly completedAt: number;
  readonly seen: ObservedAccount;
}

/**
 * Checks monotonic reads: an account's generation and verified flag never regress. Each read is compared with earlier
 * reads in the same region, and with the final state.
 *
 * The first comparison skips reads made while a new account may still be replicating. The store may have served such a
 * read from the other region, so a later local read can correctly return older data.
 */
function nonMonotonicReads(log: AccountLog, history: History): readonly Violation[] {
  const observations: readonly Observation[] = log.reads.flatMap((read) =>
    read.outcome === 'ok' && read.seen !== undefined ? [{ ...read, seen: read.seen }] : [],
  );
  const localReads = observations.filter(
    ({ seen, region, invokedAt }) => invokedAt > visibleFrom(log, seen.uid, { region, history }),
  );
  const invokedAt = Number.POSITIVE_INFINITY;
  const completedAt = Number.POSITIVE_INFINITY;
  const finalObservations: readonly Observation[] = log.finalStates.flatMap(({ region, seen }) =>
    seen === undefined ? [] : [{ id: `the end in ${region}`, region, invokedAt, completedAt, seen }],
  );
  const byRegionAndUid = Map.groupBy(localReads, ({ region, seen }) => `${region} ${seen.uid}`);
  const regionalViolations = [...byRegionAndUid.values()].flatMap((group) =>
    group.flatMap((observation) => regressions(log, group, observation)),
  );
  const byUid = Map.groupBy(observations, ({ seen }) => seen.uid);
  return [
    ...regionalViolations,
    ...finalObservations.flatMap((finalObservation) =>
      regressions(log, byUid.get(finalObservation.seen.uid) ?? [], finalObservation),
    ),
  ];
}

/** Returns the time from which an account must be readable in a region, based on its earliest acknowledged write. */
function visibleFrom(log: AccountLog, uid: string, { region, history }: { region: string; history: History }): number {
  const acknowledged = [...findPasswordWrites(log, uid), ...log.verifies.filter((write) => write.uid === uid)];
  return Math.min(
    ...acknowledged.filter(({ outcome }) => outcome === 'ok').map((write) => readableFrom(write, region, history)),
  );
}

/** Finds regressions between one observation of an account and the earlier ones. */
function regressions(
  log: AccountLog,
  observations: readonly Observation[],
  observation: Observation,
): readonly Violation[] {
  const { uid, generation, verified } = observation.seen;
  const earlier = observations.filter(({ completedAt }) => completedAt < observation.invokedAt);
  const higher = earlier.find(({ seen }) => seen.generation > generation);
  const verifiedBefore = verified ? undefined : earlier.find(({ seen }) => seen.verified);
  const text = `generation ${higher?.seen.generation} of ${uid} was read, and then ${generation}`;
  return [
    ...(higher === undefined ? [] : [violation(log, 'generation-fell', [higher, observation], text)]),
    ...(verifiedBefore === undefined
      ? []
      : [
          violation(
            log,
            'verified-no-more',
            [verifiedBefore, observation],
            `${uid} was read as verified, and later as unverified`,
          ),
        ]),
  ];
}

function violation(
  { email }: AccountLog,
  rule: Rule,
  operations: readonly { readonly id: string }[],
  text: string,
): Violation {
  return { rule, subject: email, operations: operationIds(operations), text };
}
