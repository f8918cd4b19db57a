/**
 * Consistency rules for accounts. An email has at most one account, which exists only if it was created, and stays
 * readable until it is deleted or replaced.
 */

import {
  type AccountWrite,
  type FinalAccount,
  type History,
  mayHaveHappened,
  type Rule,
  type Violation,
} from './history.ts';
import { type AccountStory, endersOf, makersOf, namesOf } from './stories.ts';
import { isBefore, mayPrecede, readableFrom } from './timing.ts';

export function claimViolations(story: AccountStory, history: History): readonly Violation[] {
  return [
    ...lostAccounts(story),
    ...endedAccounts(story),
    ...lostVerifications(story),
    ...replacedAndVerified(story),
    ...differingRegions(story),
    ...unusableAccounts(story),
    ...refusals(story),
    ...endedReads(story, history),
    ...missingReads(story),
  ];
}

/** An acknowledged account must be in the final state, unless it may have been deleted or replaced. */
function lostAccounts(story: AccountStory): readonly Violation[] {
  const { email, creates, verifies, sets, finals } = story;
  if (finals.length === 0) return [];
  const acknowledged = [...creates, ...verifies, ...sets].filter(({ outcome }) => outcome === 'ok');
  const lost = new Map<string, readonly AccountWrite[]>();
  for (const [uid, own] of Map.groupBy(acknowledged, (one) => one.uid)) {
    const isLost = finals.some(({ seen }) => seen?.uid !== uid);
    if (isLost && endersOf(story, uid).length === 0) lost.set(uid, own);
  }
  return [...lost].map(([uid, own]) => {
    const holder = finals.find(({ seen }) => seen !== undefined && seen.uid !== uid)?.seen;
    if (holder === undefined)
      return object(story, 'lost-write', own, `account ${uid} of ${email} is missing but was never deleted`);
    const others = creates.filter((one) => one.uid === holder.uid);
    const text = `${email} was given to both ${uid} and ${holder.uid}, although the first was never deleted`;
    return object(story, 'duplicate-claim', [...own, ...others], text);
  });
}

/** An account whose deletion was acknowledged does not return. */
function endedAccounts(story: AccountStory): readonly Violation[] {
  const { creates, deletes, finals } = story;
  return finals.flatMap(({ seen, region }) => {
    if (seen === undefined) return [];
    const enders = [
      ...deletes.filter(({ uid, outcome }) => uid === seen.uid && outcome === 'ok'),
      ...creates.filter(({ replacesUid, outcome }) => replacesUid === seen.uid && outcome === 'ok'),
    ];
    if (enders.length === 0) return [];
    return [object(story, 'lost-write', enders, `account ${seen.uid} was deleted or replaced but exists in ${region}`)];
  });
}

function lostVerifications(story: AccountStory): readonly Violation[] {
  return story.finals.flatMap(({ seen, region }) => {
    if (seen === undefined || seen.verified) return [];
    const lost = [
      ...story.verifies.filter(({ uid, outcome }) => uid === seen.uid && outcome === 'ok'),
      ...story.creates.filter(({ uid, outcome, verified }) => uid === seen.uid && outcome === 'ok' && verified),
    ];
    if (lost.length === 0) return [];
    return [object(story, 'lost-write', lost, `account ${seen.uid} was verified but is unverified in ${region}`)];
  });
}

/** Only an unverified account may be replaced. An account that was deleted meanwhile may be replaced in any case. */
function replacedAndVerified(story: AccountStory): readonly Violation[] {
  const { creates, verifies, deletes } = story;
  return creates.flatMap((create) => {
    if (create.outcome !== 'ok' || create.replacesUid === undefined) return [];
    const replaced = create.replacesUid;
    const verified = verifies.filter(({ uid, outcome }) => uid === replaced && outcome === 'ok');
    const isDeleted = deletes.some((one) => one.uid === replaced && mayHaveHappened(one));
    if (verified.length === 0 || isDeleted) return [];
    const text = `account ${replaced} was verified but ${create.uid} replaced it as unverified`;
    return [object(story, 'replaced-and-verified', [...verified, create], text)];
  });
}

function differingRegions(story: AccountStory): readonly Violation[] {
  const [first, ...others] = story.finals;
  return others.flatMap((other) => {
    if (first === undefined || describe(first) === describe(other)) return [];
    const uids = [first, other].map(({ seen }) => seen?.uid);
    const makers = [...story.creates, ...story.sets, ...story.verifies, ...story.deletes].filter(
      (one) => uids.includes(one.uid) && mayHaveHappened(one),
    );
    const text = `${first.region} has ${describe(first)}, ${other.region} has ${describe(other)}`;
    return [object(story, 'regions-differ', makers, text)];
  });
}

function describe({ seen }: FinalAccount): string {
  if (seen === undefined) return 'no account';
  const { uid, verified, generation, fields } = seen;
  return `${uid}, ${verified ? 'verified' : 'unverified'}, generation ${generation}, ${JSON.stringify(fields)}`;
}

/** An existing account must come from a create that was not rejected, be readable by uid, and accept its password. */
function unusableAccounts(story: AccountStory): readonly Violation[] {
  return story.finals.flatMap(({ seen, region, inDirectory, opens }) => {
    if (seen === undefined) return [];
    const { uid } = seen;
    const makers = makersOf(story, uid);
    const faults: Violation[] = [];
    if (!makers.some((one) => one.kind === 'create' && mayHaveHappened(one)))
      faults.push(object(story, 'from-nobody', makers, `account ${uid} exists in ${region} but was never created`));
    if (!inDirectory)
      faults.push(
        object(story, 'claim-without-directory', makers, `account ${uid} cannot be found by uid in ${region}`),
      );
    if (!opens)
      faults.push(object(story, 'nobody-can-log-in', makers, `no password works for account ${uid} in ${region}`));
    return faults;
  });
}

/** Every rejection needs a cause: another operation that may have taken effect before the rejection was returned. */
function refusals(story: AccountStory): readonly Violation[] {
  const { creates, verifies, sets, deletes } = story;
  const refused = [...creates, ...verifies, ...sets, ...deletes].filter(({ outcome }) => outcome === 'refused');
  return refused.flatMap((one) =>
    causesOf(story, one).some((cause) => mayPrecede(cause, one))
      ? []
      : [
          object(
            story,
            'refused-without-reason',
            [one],
            `${one.kind} of ${one.uid} was rejected without a conflicting operation`,
          ),
        ],
  );
}

function causesOf(story: AccountStory, refused: AccountWrite): readonly AccountWrite[] {
  const { creates, verifies, sets } = story;
  const done = (all: readonly AccountWrite[]) => all.filter((one) => one !== refused && mayHaveHappened(one));
  if (refused.kind === 'create') return done(creates);
  const { uid } = refused;
  const own = (all: readonly AccountWrite[]) => done(all).filter((one) => one.uid === uid);
  // If the account may not exist yet, it is valid to reject the operation as unknown.
  const creation = creates.find((one) => one.uid === uid);
  const isCertain = creation?.outcome === 'ok' && isBefore(creation, refused);
  const causes = [...endersOf(story, uid), ...(isCertain ? [] : [refused])];
  switch (refused.kind) {
    case 'verify':
      return causes;
    case 'set-password': {
      const seen = makersOf(story, uid).find(({ password }) => password.generation === refused.seenGeneration);
      const isSeenCertain = seen?.outcome === 'ok' && isBefore(seen, refused);
      return [...causes, ...own(sets), ...(isSeenCertain ? [] : [refused])];
    }
    case 'delete':
      return [...causes, ...own(verifies)];
  }
}

/** A read must not return a deleted account once the deletion has had time to replicate. */
function endedReads(story: AccountStory, history: History): readonly Violation[] {
  return story.reads.flatMap((read) => {
    const { seen, region, outcome } = read;
    if (outcome !== 'ok' || seen === undefined) return [];
    const over = endersOf(story, seen.uid).filter(
      (one) => one.outcome === 'ok' && readableFrom(one, region, history) < read.invokedAt,
    );
    if (over.length === 0) return [];
    return [
      object(
        story,
        'ended-account-read',
        [...over, read],
        `account ${seen.uid} was read in ${region} after its deletion`,
      ),
    ];
  });
}

/** An existing account must be found from every region, because a miss is confirmed globally. */
function missingReads(story: AccountStory): readonly Violation[] {
  const { creates, verifies, sets, reads } = story;
  const acknowledged = [...creates, ...verifies, ...sets].filter(({ outcome }) => outcome === 'ok');
  return reads.flatMap((read) => {
    if (read.outcome !== 'ok' || read.seen !== undefined) return [];
    const standing = acknowledged.filter(
      (one) => isBefore(one, read) && !endersOf(story, one.uid).some((ender) => mayPrecede(ender, read)),
    );
    if (standing.length === 0) return [];
    return [object(story, 'standing-account-missing', [...standing, read], `no account was found in ${read.region}`)];
  });
}

function object(
  { email }: AccountStory,
  rule: Rule,
  operations: readonly { readonly id: string }[],
  text: string,
): Violation {
  return { rule, subject: email, operations: namesOf(operations), text };
}
