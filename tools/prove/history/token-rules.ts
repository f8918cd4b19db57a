/**
 * Consistency rules that the fault-injection tests apply to tokens. Revoked tokens stay revoked, valid tokens are
 * accepted, and one-time tokens are used only once.
 *
 * A `token-birth` operation creates a one-time token. An operation's outcome is `ok` if it was acknowledged, and
 * `refused` if it was rejected. A generation is the version number of an account's password.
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
import {
  type AccountLog,
  findPasswordWrites,
  findRemovals,
  operationIds,
  type SplitHistory,
  type TokenLog,
} from './split.ts';
import { isBefore, mayPrecede, readableFrom } from './timing.ts';

/** An operation that revokes or consumes a token. */
type Revocation = Operation;

interface TokenLifecycle {
  readonly log: TokenLog;
  readonly creation: SessionCreation | TokenCreation;
  /** All operations that may have revoked the token. */
  readonly possibleRevocations: readonly Revocation[];
  /** Tokens that may have superseded this token. Only the newest token with the same `newestOf` key is valid. */
  readonly competingTokens: readonly TokenCreation[];
  /** The write that set the password under which the token was issued. Undefined if that write predates the history. */
  readonly passwordWrite: Operation | undefined;
}

export function tokenViolations({ accounts, tokens }: SplitHistory, history: History): readonly Violation[] {
  const byUid = new Map<string, AccountLog>();
  for (const log of accounts) for (const { uid } of log.creates) byUid.set(uid, log);
  const creations = tokens.flatMap((log) => log.creations.filter((creation) => creation.kind === 'token-birth'));
  const competingTokens = Map.groupBy(creations, ({ newestOf, storedId }) => newestOf ?? storedId);
  return [
    ...tokens.flatMap((log) => {
      const creation = log.creations.find(mayHaveHappened);
      if (creation === undefined) return neverCreated(log);
      const lifecycle = buildLifecycle(log, creation, { account: byUid.get(creation.uid), competingTokens });
      return [...usedTwice(log), ...useViolations(lifecycle, history), ...finalStateViolations(lifecycle, history)];
    }),
    ...multipleValidInGroup(tokens, competingTokens),
  ];
}

function neverCreated(log: TokenLog): readonly Violation[] {
  const accepted = [...log.uses, ...log.consumptions].filter(({ outcome }) => outcome === 'ok');
  const { storedId, finalStates, creations } = log;
  if (accepted.length === 0 && !finalStates.some(({ usable }) => usable)) return [];
  return [
    violation(storedId, 'from-nobody', [...creations, ...accepted], 'a token that was never created was accepted'),
  ];
}

function buildLifecycle(
  log: TokenLog,
  creation: SessionCreation | TokenCreation,
  {
    account,
    competingTokens,
  }: { account: AccountLog | undefined; competingTokens: ReadonlyMap<string, readonly TokenCreation[]> },
): TokenLifecycle {
  const { uid, generation } = creation;
  const group =
    creation.kind === 'token-birth' ? (competingTokens.get(creation.newestOf ?? creation.storedId) ?? []) : [];
  const otherTokens = group.filter((operation) => operation !== creation && mayHaveHappened(operation));
  const accountRevocations =
    account === undefined
      ? []
      : [
          ...account.passwordChanges.filter((change) => change.uid === uid && change.password.generation > generation),
          ...findRemovals(account, uid),
        ];
  return {
    log,
    creation,
    possibleRevocations: [
      ...log.signOuts,
      ...log.consumptions,
      ...accountRevocations,
      ...otherTokens.filter((operation) => isBefore(creation, operation)),
    ].filter(mayHaveHappened),
    competingTokens: otherTokens.filter((operation) => !isBefore(operation, creation)),
    passwordWrite:
      account && findPasswordWrites(account, uid).find(({ password }) => password.generation === generation),
  };
}

/** A one-time token may be consumed at most once per region. */
function usedTwice({ storedId, consumptions }: TokenLog): readonly Violation[] {
  const accepted = Map.groupBy(
    consumptions.filter(({ outcome }) => outcome === 'ok'),
    ({ region }) => region,
  );
  return [...accepted].flatMap(([region, inRegion]) =>
    inRegion.length < 2
      ? []
      : [
          violation(
            storedId,
            'token-used-twice',
            inRegion,
            `a one-time token was used ${inRegion.length} times in ${region}`,
          ),
        ],
  );
}

function useViolations(lifecycle: TokenLifecycle, history: History): readonly Violation[] {
  const { log } = lifecycle;
  return [...log.uses, ...log.consumptions].flatMap((use) => {
    if (use.outcome === 'refused') return wasDefinitelyValid(lifecycle, use) ? [wrongRejection(lifecycle, use)] : [];
    if (use.outcome !== 'ok') return [];
    const revocations = lifecycle.possibleRevocations.filter(
      (operation) =>
        operation !== use && operation.outcome === 'ok' && readableFrom(operation, use.region, history) < use.invokedAt,
    );
    if (revocations.length === 0) return [];
    const text = `a revoked token was accepted in ${use.region}`;
    return [violation(log.storedId, 'dead-token-taken', [...revocations, use], text)];
  });
}

/**
 * Whether a token was definitely valid for the whole duration of a request. The request's region does not matter,
 * because the store checks all regions before it rejects a token.
 */
function wasDefinitelyValid(
  { creation, possibleRevocations, competingTokens, passwordWrite }: TokenLifecycle,
  use: SessionUse | TokenUse,
): boolean {
  if (creation.outcome !== 'ok' || !isBefore(creation, use) || isExpired(creation, use.completedAt)) return false;
  if (passwordWrite !== undefined && !(passwordWrite.outcome === 'ok' && isBefore(passwordWrite, use))) return false;
  return ![...possibleRevocations, ...competingTokens].some(
    (operation) => operation !== use && mayPrecede(operation, use),
  );
}

function isExpired(creation: SessionCreation | TokenCreation, time: number): boolean {
  return creation.kind === 'token-birth' && creation.expiresAt <= time;
}

function wrongRejection({ log, creation }: TokenLifecycle, use: SessionUse | TokenUse): Violation {
  const text = `a token created in ${creation.region} and never revoked was rejected in ${use.region}`;
  return violation(log.storedId, 'valid-token-refused', [creation, use], text);
}

/** In the final state, a revoked token is invalid in every region, and any other token is valid in every region. */
function finalStateViolations(
  { log, creation, possibleRevocations, competingTokens, passwordWrite }: TokenLifecycle,
  { final }: History,
): readonly Violation[] {
  const { storedId } = log;
  const acknowledgedRevocations = possibleRevocations.filter(({ outcome }) => outcome === 'ok');
  const wasCreated = creation.outcome === 'ok' && (passwordWrite === undefined || passwordWrite.outcome === 'ok');
  const mustBeValid =
    wasCreated && possibleRevocations.length + competingTokens.length === 0 && !isExpired(creation, final.at);
  return log.finalStates.flatMap(({ region, usable }) => {
    if (usable && acknowledgedRevocations.length > 0)
      return [
        violation(
          storedId,
          'dead-token-alive',
          [creation, ...acknowledgedRevocations],
          `a revoked token is valid in ${region}`,
        ),
      ];
    if (!usable && mustBeValid)
      return [violation(storedId, 'lost-write', [creation], `a token that was never revoked is missing in ${region}`)];
    return [];
  });
}

/** At most one token per `newestOf` group is valid in the final state. */
function multipleValidInGroup(
  tokens: readonly TokenLog[],
  competingTokens: ReadonlyMap<string, readonly TokenCreation[]>,
): readonly Violation[] {
  const validRegionsByToken = new Map(
    tokens.map(({ storedId, finalStates }) => [
      storedId,
      finalStates.filter(({ usable }) => usable).map(({ region }) => region),
    ]),
  );
  return [...competingTokens].flatMap(([newestOf, creations]) => {
    const validTokens = creations.flatMap((creation) =>
      (validRegionsByToken.get(creation.storedId) ?? []).map((region) => ({ id: creation.id, region })),
    );
    return [...Map.groupBy(validTokens, ({ region }) => region)].flatMap(([region, inRegion]) =>
      inRegion.length < 2
        ? []
        : [
            violation(
              newestOf,
              'dead-token-alive',
              inRegion,
              `${inRegion.length} mutually exclusive tokens are valid in ${region}`,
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
  return { rule, subject, operations: operationIds(operations), text };
}
