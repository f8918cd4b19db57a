/** The sessions of the admin page. They are kept in memory, so a restart ends them. */

import { LRUCache } from 'lru-cache';
import { HOUR_MS, MINUTE_MS } from '../../platform/durations.ts';
import { acceptToken, createSecret, hashOf, readTokenHash } from './token-file.ts';

const IDLE_MS_MAX = 30 * MINUTE_MS;
const LIFETIME_MS = 12 * HOUR_MS;
/** One per browser tab. A further sign-in ends the least recently used. */
const SESSIONS_MAX = 100;

interface Session {
  /** The hash of the token that started the session, which ends when that token is replaced. */
  readonly tokenHash: string;
  readonly createdAt: number;
  readonly lastUsedAt: number;
}

/** `signIn` and `use` throw SecretUnavailable if the token file is damaged. */
export interface Sessions {
  /** @returns the session's secret, or undefined for a wrong token */
  signIn(token: string): Promise<string | undefined>;
  /** Whether the session is valid. If so, it counts as used. */
  use(secret: string): Promise<boolean>;
  signOut(secret: string): void;
}

export function createSessions(folder: string, now: () => number): Sessions {
  const sessionsByHash = new LRUCache<string, Session>({ max: SESSIONS_MAX });
  // A clock that was set back must not extend a session.
  const hasExpired = ({ createdAt, lastUsedAt }: Session) =>
    Math.abs(now() - lastUsedAt) >= IDLE_MS_MAX || now() - createdAt >= LIFETIME_MS;
  return {
    signIn: async (token) => {
      if (!(await acceptToken(folder, token))) return undefined;
      const secret = createSecret();
      sessionsByHash.set(hashOf(secret), { tokenHash: hashOf(token), createdAt: now(), lastUsedAt: now() });
      return secret;
    },
    use: async (secret) => {
      const hash = hashOf(secret);
      if (!sessionsByHash.has(hash)) return false;
      const tokenHash = await readTokenHash(folder);
      // Look it up after the read, so that a concurrent sign-out is not undone.
      const session = sessionsByHash.get(hash);
      if (session === undefined || hasExpired(session) || session.tokenHash !== tokenHash) {
        sessionsByHash.delete(hash);
        return false;
      }
      sessionsByHash.set(hash, { ...session, lastUsedAt: now() });
      return true;
    },
    signOut: (secret) => void sessionsByHash.delete(hashOf(secret)),
  };
}
