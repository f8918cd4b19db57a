/**
 * Consistency rules for tokens. Revoked tokens stay revoked, valid tokens are accepted, and one-time tokens are used
 * only once.
 */

import {
  type History,
  mayHaveHappened,
  type Operation,
  type Rule,
  type SessionCreation,
  type SessionUse,
  type TokenCreation,
  type TokenUse,
  type Violation,
} from './history.ts';
import { type AccountLog, namesOf, passwordWritesOf, removalsOf, type SplitHistory, type TokenLog } from './split.ts';
import { isBefore, mayPrecede, readableFrom } from './timing.ts';

/** An operation that revokes or consumes a token. */
type Revocation = Operation;

interface TokenLifecycle {
  readonly story: TokenLog;
  readonly birth: SessionCreation | TokenCreation;
  /** All operations that may have revoked the token. */
  readonly killers: readonly Revocation[];
  /** Tokens in the same `newestOf` group that may be newer than this one. */
  readonly rivals: readonly TokenCreation[];
  /** The write that set the token's generation; undefined if it predates the history. */
  readonly maker: Operation | undefined;
}

export function tokenViolations({ accounts, tokens }: SplitHistory, history: History): readonly Violation[] {
  const byUid = new Map<string, AccountLog>();
  for (const story of accounts) for (const { uid } of story.creates) byUid.set(uid, story);
  const births = tokens.flatMap((story) => story.births.filter((creation) => creation.kind === 'token-birth'));
  const rivals = Map.groupBy(births, ({ newestOf, storedId }) => newestOf ?? storedId);
  return [
    ...tokens.flatMap((story) => {
      const creation = story.births.find(mayHaveHappened);
      if (creation === undefined) return neverCreated(story);
      const lifecycle = lifecycleOf(story, creation, { account: byUid.get(creation.uid), rivals });
      return [...usedTwice(story), ...uses(lifecycle, history), ...finalStateViolations(lifecycle, history)];
    }),
    ...severalAlive(tokens, rivals),
  ];
}

function neverCreated(story: TokenLog): readonly Violation[] {
  const taken = [...story.uses, ...story.takes].filter(({ outcome }) => outcome === 'ok');
  const { storedId, finals, births } = story;
  if (taken.length === 0 && !finals.some(({ usable }) => usable)) return [];
  return [violation(storedId, 'from-nobody', [...births, ...taken], 'a token that was never created was accepted')];
}

function lifecycleOf(
  story: TokenLog,
  birth: SessionCreation | TokenCreation,
  { account, rivals }: { account: AccountLog | undefined; rivals: ReadonlyMap<string, readonly TokenCreation[]> },
): TokenLifecycle {
  const { uid, generation } = birth;
  const same = birth.kind === 'token-birth' ? (rivals.get(birth.newestOf ?? birth.storedId) ?? []) : [];
  const others = same.filter((one) => one !== birth && mayHaveHappened(one));
  const ofAccount =
    account === undefined
      ? []
      : [
          ...account.sets.filter((set) => set.uid === uid && set.password.generation > generation),
          ...removalsOf(account, uid),
        ];
  return {
    story,
    birth,
    killers: [...story.deaths, ...story.takes, ...ofAccount, ...others.filter((one) => isBefore(birth, one))].filter(
      mayHaveHappened,
    ),
    rivals: others.filter((one) => !isBefore(one, birth)),
    maker: account && passwordWritesOf(account, uid).find(({ password }) => password.generation === generation),
  };
}

/** A one-time token may be consumed at most once per region. */
function usedTwice({ storedId, takes }: TokenLog): readonly Violation[] {
  const taken = Map.groupBy(
    takes.filter(({ outcome }) => outcome === 'ok'),
    ({ region }) => region,
  );
  return [...taken].flatMap(([region, own]) =>
    own.length < 2
      ? []
      : [violation(storedId, 'token-used-twice', own, `a one-time token was used ${own.length} times in ${region}`)],
  );
}

function uses(lifecycle: TokenLifecycle, history: History): readonly Violation[] {
  const { story } = lifecycle;
  return [...story.uses, ...story.takes].flatMap((use) => {
    if (use.outcome === 'refused') return wasDefinitelyValid(lifecycle, use) ? [refusedUse(lifecycle, use)] : [];
    if (use.outcome !== 'ok') return [];
    const revocations = lifecycle.killers.filter(
      (one) => one !== use && one.outcome === 'ok' && readableFrom(one, use.region, history) < use.invokedAt,
    );
    if (revocations.length === 0) return [];
    const text = `a revoked token was accepted in ${use.region}`;
    return [violation(story.storedId, 'dead-token-taken', [...revocations, use], text)];
  });
}

/**
 * Whether a token was definitely valid throughout a use. Its region does not matter, because rejections are confirmed
 * globally.
 */
function wasDefinitelyValid({ birth, killers, rivals, maker }: TokenLifecycle, use: SessionUse | TokenUse): boolean {
  if (birth.outcome !== 'ok' || !isBefore(birth, use) || isExpired(birth, use.completedAt)) return false;
  if (maker !== undefined && !(maker.outcome === 'ok' && isBefore(maker, use))) return false;
  return ![...killers, ...rivals].some((one) => one !== use && mayPrecede(one, use));
}

function isExpired(creation: SessionCreation | TokenCreation, at: number): boolean {
  return creation.kind === 'token-birth' && creation.expiresAt <= at;
}

function refusedUse({ story, birth }: TokenLifecycle, use: SessionUse | TokenUse): Violation {
  const text = `a token created in ${birth.region} and never revoked was rejected in ${use.region}`;
  return violation(story.storedId, 'valid-token-refused', [birth, use], text);
}

/** In the final state, a revoked token is invalid in every region, and any other token is valid in every region. */
function finalStateViolations(
  { story, birth, killers, rivals, maker }: TokenLifecycle,
  { final }: History,
): readonly Violation[] {
  const { storedId } = story;
  const dead = killers.filter(({ outcome }) => outcome === 'ok');
  const isWhole = birth.outcome === 'ok' && (maker === undefined || maker.outcome === 'ok');
  const isLeft = isWhole && killers.length + rivals.length === 0 && !isExpired(birth, final.at);
  return story.finals.flatMap(({ region, usable }) => {
    if (usable && dead.length > 0)
      return [violation(storedId, 'dead-token-alive', [birth, ...dead], `a revoked token is valid in ${region}`)];
    if (!usable && isLeft)
      return [violation(storedId, 'lost-write', [birth], `a token that was never revoked is missing in ${region}`)];
    return [];
  });
}

/** At most one token per `newestOf` group is valid in the final state. */
function severalAlive(
  tokens: readonly TokenLog[],
  rivals: ReadonlyMap<string, readonly TokenCreation[]>,
): readonly Violation[] {
  const usableIn = new Map(
    tokens.map(({ storedId, finals }) => [storedId, finals.filter(({ usable }) => usable).map(({ region }) => region)]),
  );
  return [...rivals].flatMap(([newestOf, births]) => {
    const alive = births.flatMap((creation) =>
      (usableIn.get(creation.storedId) ?? []).map((region) => ({ id: creation.id, region })),
    );
    return [...Map.groupBy(alive, ({ region }) => region)].flatMap(([region, own]) =>
      own.length < 2
        ? []
        : [
            violation(
              newestOf,
              'dead-token-alive',
              own,
              `${own.length} mutually exclusive tokens are valid in ${region}`,
            ),
          ],
    );
  });
}

function violation(
  subject: string,
  rule: Rule,
  operations: readonly { readonly id: string }[],
  text: string,
): Violation {
  return { rule, subject, operations: namesOf(operations), text };
}
