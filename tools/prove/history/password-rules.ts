/**
 * Consistency rules for passwords. All fields come from one change, acknowledged changes are not lost, and the
 * generation never decreases.
 */

import {
  type FinalAccount,
  type History,
  mayHaveHappened,
  type Rule,
  type SeenAccount,
  type Violation,
} from './history.ts';
import { type AccountStory, makersOf, namesOf } from './stories.ts';
import { readableFrom } from './timing.ts';

export function passwordViolations(story: AccountStory, history: History): readonly Violation[] {
  return [
    ...setsTwice(story),
    ...story.reads.flatMap((read) => (read.seen === undefined ? [] : wrongFields(story, read.seen, [read]))),
    ...story.finals.flatMap(({ seen }) => (seen === undefined ? [] : wrongFields(story, seen, []))),
    ...story.finals.flatMap((final) => lostSets(story, final)),
    ...fallingReads(story, history),
  ];
}

/** At most one password change per observed generation may be acknowledged. */
function setsTwice(story: AccountStory): readonly Violation[] {
  const acknowledged = story.sets.filter(({ outcome }) => outcome === 'ok');
  const bySight = Map.groupBy(acknowledged, ({ uid, seenGeneration }) => `${uid} at generation ${seenGeneration}`);
  return [...bySight].flatMap(([what, sets]) =>
    sets.length < 2 ? [] : [object(story, 'password-set-twice', sets, `${sets.length} passwords were set for ${what}`)],
  );
}

/** Observed password fields must all come from one change that may have been applied. */
function wrongFields(story: AccountStory, seen: SeenAccount, by: readonly { id: string }[]): readonly Violation[] {
  const makers = makersOf(story, seen.uid);
  const seenFields = Object.entries({ ...seen.fields, generation: String(seen.generation) });
  const has = ({ password }: (typeof makers)[number], name: string, value: string) =>
    (name === 'generation' ? String(password.generation) : password.fields[name]) === value;
  const whole = makers.filter((maker) => seenFields.every(([name, value]) => has(maker, name, value)));
  if (whole.some(mayHaveHappened)) return [];
  if (whole.length > 0)
    return [object(story, 'from-nobody', [...whole, ...by], `${seen.uid} has the password of a failed change`)];
  const partly = makers.filter((maker) => seenFields.some(([name, value]) => has(maker, name, value)));
  const isMixed = seenFields.every(([name, value]) => partly.some((maker) => has(maker, name, value)));
  return [
    isMixed
      ? object(
          story,
          'mixed-password',
          [...partly, ...by],
          `${seen.uid} mixes fields of ${partly.length} password changes`,
        )
      : object(story, 'from-nobody', [...partly, ...by], `${seen.uid} has a password that was never set`),
  ];
}

function lostSets(story: AccountStory, { seen, region }: FinalAccount): readonly Violation[] {
  if (seen === undefined) return [];
  const own = story.sets.filter(({ uid, outcome }) => uid === seen.uid && outcome === 'ok');
  const lost = own.filter(({ password: { generation, fields } }) => {
    if (generation !== seen.generation) return generation > seen.generation;
    return Object.entries(fields).some(([name, value]) => seen.fields[name] !== value);
  });
  if (lost.length === 0) return [];
  const text = `${region} has generation ${seen.generation} of ${seen.uid}, but a later password was acknowledged`;
  return [object(story, 'lost-write', lost, text)];
}

interface Sight {
  readonly id: string;
  readonly region: string;
  readonly invokedAt: number;
  readonly completedAt: number;
  readonly seen: SeenAccount;
}

/**
 * Monotonic reads: generation and verification never regress within a region, or in the final state. Reads made before
 * the account had to be replicated are exempt within their region, because their global confirmation may have been
 * ahead of the local replicas.
 */
function fallingReads(story: AccountStory, history: History): readonly Violation[] {
  const sights: readonly Sight[] = story.reads.flatMap((read) =>
    read.outcome === 'ok' && read.seen !== undefined ? [{ ...read, seen: read.seen }] : [],
  );
  const own = sights.filter(
    ({ seen, region, invokedAt }) => invokedAt > thereFrom(story, seen.uid, { region, history }),
  );
  const [invokedAt, completedAt] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  const ends: readonly Sight[] = story.finals.flatMap(({ region, seen }) =>
    seen === undefined ? [] : [{ id: `the end in ${region}`, region, invokedAt, completedAt, seen }],
  );
  const places = Map.groupBy(own, ({ region, seen }) => `${region} ${seen.uid}`);
  const among = [...places.values()].flatMap((same) => same.flatMap((sight) => falls(story, same, sight)));
  const before = Map.groupBy(sights, ({ seen }) => seen.uid);
  return [...among, ...ends.flatMap((end) => falls(story, before.get(end.seen.uid) ?? [], end))];
}

/** Returns the time from which an account must be readable in a region, based on its earliest acknowledged write. */
function thereFrom(
  story: AccountStory,
  uid: string,
  { region, history }: { region: string; history: History },
): number {
  const acknowledged = [...makersOf(story, uid), ...story.verifies.filter((one) => one.uid === uid)];
  return Math.min(
    ...acknowledged.filter(({ outcome }) => outcome === 'ok').map((one) => readableFrom(one, region, history)),
  );
}

/** Finds regressions between one observation of an account and the earlier ones. */
function falls(story: AccountStory, sights: readonly Sight[], sight: Sight): readonly Violation[] {
  const { uid, generation, verified } = sight.seen;
  const earlier = sights.filter(({ completedAt }) => completedAt < sight.invokedAt);
  const higher = earlier.find(({ seen }) => seen.generation > generation);
  const verifiedBefore = verified ? undefined : earlier.find(({ seen }) => seen.verified);
  const text = `generation ${higher?.seen.generation} of ${uid} was read, and then ${generation}`;
  return [
    ...(higher === undefined ? [] : [object(story, 'generation-fell', [higher, sight], text)]),
    ...(verifiedBefore === undefined
      ? []
      : [
          object(
            story,
            'verified-no-more',
            [verifiedBefore, sight],
            `${uid} was read as verified, and later as unverified`,
          ),
        ]),
  ];
}

function object(
  { email }: AccountStory,
  rule: Rule,
  operations: readonly { readonly id: string }[],
  text: string,
): Violation {
  return { rule, subject: email, operations: namesOf(operations), text };
}
