/** Limits password guesses: per client address and account, per site, and per account. */

import { normalizeEmail } from '../../../domain/accounts/email-address.ts';
import type { SiteOf } from '../../../platform/client-sites.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';
import type { LimitRecord } from '../../../storage/records.ts';
import { createSerialRunner } from '../serial-runner.ts';
import type { Counters } from './counters.ts';
import {
  BAD_LOGIN_RULE,
  blockedSeconds,
  countHit,
  type LimitRule,
  LOCKOUT_IDLE_RESET_MS,
  LOCKOUT_RULE,
  PASSWORD_CHANGE_RULE,
  RECOVERY_LOCKOUT_RULE,
  RECOVERY_MS,
  SITE_FAILURES_RULE,
  SPELLING_HINT_MS,
  undoHit,
  withOneMore,
} from './rules.ts';

export interface PasswordLimits {
  /** Seconds until this client may try a password for this account; 0 if it may now. */
  guessDelay(guess: Guess): Promise<number>;
  /**
   * Runs `judge`, which checks a password, unless the client is blocked. Concurrent guesses have all passed `check`, so here each waits until
   * the previous one is counted. Dbwriters do not wait for each other: each may let one more through.
   */
  checkGuess<Judged>(guess: Guess, judge: () => Promise<Judged>): Promise<Judged | TooManyGuesses>;
  /**
   * Counts a wrong password. `lock`: there were too many for this account.
   * @param failure `hasSpellingHint`: the client was told which spelling to try next, and may do so even if this failure blocks it.
   */
  recordFailure(failure: Guess & { hasSpellingHint?: boolean }): Promise<{ lock: boolean }>;
  /** Undoes one counted failure. */
  forgiveFailure(failure: Guess): Promise<void>;
  /** Counts a password change. Call it only for a correct password, so that attackers cannot block changes. @returns the seconds to wait, or 0 */
  countPasswordChange(email: string): Promise<number>;
  /** Remembers for a while that a client was told which spelling of its address to try next. */
  recordSpellingHint(told: SpellingHint): Promise<void>;
  /** Whether the client follows a hint to this spelling. True only once for each hint. */
  takeSpellingHint(told: SpellingHint): Promise<boolean>;
  /**
   * Records that a client used an unlock or reset link. Its failures are forgotten, and for {@link RECOVERY_MS} the account is not locked again:
   * too many failures block every other client instead. Otherwise an attacker could lock the account again before its owner signs in.
   */
  recordRecovery(owner: Guess): Promise<void>;
}

export interface TooManyGuesses {
  readonly outcome: 'too-many-guesses';
  readonly retryAfterSeconds: number;
}

interface Guess {
  readonly clientAddress: string;
  readonly email: string;
}

interface SpellingHint {
  readonly clientAddress: string;
  readonly spelling: string;
}

interface PasswordLimitsOptions {
  readonly counters: Counters;
  readonly siteOf: SiteOf;
  readonly now: () => number;
  readonly enabled: boolean;
  readonly lockout: boolean;
}

export function createPasswordLimits(options: PasswordLimitsOptions): PasswordLimits {
  const { counters, siteOf, now, enabled, lockout } = options;
  const { keyOf, read, change, hit } = counters;
  const runSerially = createSerialRunner();

  const keysOf = ({ clientAddress, email }: Guess) => {
    const normalized = normalizeEmail(email);
    const site = siteOf(clientAddress);
    return {
      ofPair: keyOf('bad-login', clientAddress, normalized),
      ofAccount: keyOf('failures', normalized),
      ofSite: site === undefined ? [] : [keyOf('site-failures', site)],
      recoveredAccount: keyOf('recovered', normalized),
      recoveredBy: keyOf('recovered-by', clientAddress, normalized),
    };
  };
  const changesKeyOf = (email: string) => keyOf('password-changes', normalizeEmail(email));
  const setFlag = (key: string, lifetimeMs: number) =>
    change(
      key,
      (): LimitRecord => ({ hits: 1, windowStartedAt: now(), blockedUntil: 0, expiresAt: now() + lifetimeMs }),
    );

  const guessDelay = async (guess: Guess): Promise<number> => {
    const { ofPair, ofAccount, ofSite, recoveredBy } = keysOf(guess);
    const records = await Promise.all([ofPair, ofAccount, ...ofSite].map(read));
    const [own = 0, ...shared] = records.map((record) => blockedSeconds(record, now()));
    const longest = Math.max(own, ...shared);
    return longest > own && (await read(recoveredBy)) !== undefined ? own : longest;
  };

  return {
    guessDelay,

    checkGuess: async (guess, judge) => {
      if (!enabled) return judge();
      return runSerially(keysOf(guess).ofPair, async () => {
        // A correct password is accepted, even if the counters cannot be read.
        const retryAfterSeconds = await guessDelay(guess).catch((error: unknown) => {
          if (!(error instanceof StoreUnavailable)) throw error;
          return 0;
        });
        return retryAfterSeconds > 0 ? { outcome: 'too-many-guesses', retryAfterSeconds } : judge();
      });
    },

    recordFailure: async ({ hasSpellingHint = false, ...guess }) => {
      if (!enabled) return { lock: false };
      const { ofPair, ofAccount, ofSite, recoveredAccount } = keysOf(guess);
      const withHint = (rule: LimitRule) => (hasSpellingHint ? withOneMore(rule) : rule);
      await hit(ofPair, withHint(BAD_LOGIN_RULE));
      const isRecovering = (await read(recoveredAccount)) !== undefined;
      const rule = withHint(isRecovering ? RECOVERY_LOCKOUT_RULE : LOCKOUT_RULE);
      const failures = await change(ofAccount, (record) => ({
        ...countHit(record, { rule, now: now() }),
        expiresAt: now() + LOCKOUT_IDLE_RESET_MS,
      }));
      for (const key of ofSite) await hit(key, withHint(SITE_FAILURES_RULE));
      return { lock: lockout && !isRecovering && (failures?.hits ?? 0) > rule.hitsMax };
    },

    forgiveFailure: async (guess) => {
      if (!enabled) return;
      const { ofPair, ofAccount, ofSite } = keysOf(guess);
      for (const key of [ofPair, ofAccount, ...ofSite]) await change(key, (record) => undoHit(record, now()));
    },

    countPasswordChange: async (email) =>
      enabled ? blockedSeconds(await hit(changesKeyOf(email), PASSWORD_CHANGE_RULE), now()) : 0,

    recordSpellingHint: async ({ clientAddress, spelling }) => {
      await setFlag(keyOf('told', clientAddress, spelling), SPELLING_HINT_MS);
    },

    takeSpellingHint: async ({ clientAddress, spelling }) => {
      let isTold = false;
      await change(keyOf('told', clientAddress, spelling), (record) => {
        isTold = record !== undefined;
        return undefined;
      });
      return isTold;
    },

    recordRecovery: async (owner) => {
      if (!enabled) return;
      const { ofPair, ofAccount, recoveredAccount, recoveredBy } = keysOf(owner);
      await Promise.all([
        ...[recoveredAccount, recoveredBy].map((key) => setFlag(key, RECOVERY_MS)),
        ...[ofPair, ofAccount, changesKeyOf(owner.email)].map((key) => change(key, () => undefined)),
      ]);
    },
  };
}
