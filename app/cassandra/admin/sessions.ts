/**
 * Caches the CQL sessions of `cluster init`, which uses Cassandra's default superuser until the operator role exists.
 */

import { StoreUnavailable } from '../../storage/errors.ts';
import type { CqlContact } from './cluster-plan.ts';
import { LoginRefused } from './connect-error.ts';
import type { CqlSession, OpenCqlSession } from './cql-session.ts';
import { type CassandraLogin, type CassandraLogins, withoutPreviousCredentials } from './logins.ts';

/** Cassandra creates this role in a new cluster. Its password equals its name. */
export const DEFAULT_SUPERUSER = 'cassandra';

export interface Sessions {
  /** @throws LoginRefused, StoreUnavailable */
  asOperator(): Promise<CqlSession>;
  /**
   * Logs in as the operator, or else as the default superuser.
   * @throws LoginRefused if both are rejected; StoreUnavailable
   */
  asSuperuser(): Promise<CqlSession>;
  /** Whether Cassandra accepts the login's current password. @throws StoreUnavailable */
  acceptsLogin(login: CassandraLogin): Promise<boolean>;
  close(): Promise<void>;
}

interface SessionOptions {
  readonly contact: CqlContact;
  readonly logins: CassandraLogins;
  readonly open: OpenCqlSession;
}

/** Keeps one session per role open until `close` is called. */
export function createSessions({ contact, logins: { operator }, open }: SessionOptions): Sessions {
  const sessionsByUsername = new Map<string, CqlSession>();
  const defaultLogin = {
    ...withoutPreviousCredentials(operator),
    username: DEFAULT_SUPERUSER,
    password: DEFAULT_SUPERUSER,
  };
  const getOrOpenSession = async (login: CassandraLogin) => {
    const cached = sessionsByUsername.get(login.username);
    if (cached !== undefined) return cached;
    const session = await open(contact, login);
    sessionsByUsername.set(login.username, session);
    return session;
  };
  const asOperator = () => getOrOpenSession(operator);
  return {
    asOperator,
    asSuperuser: async () => {
      const session = await asOperator().catch(catchLoginError);
      if (!(session instanceof Error)) return session;
      // Try the default superuser even if Cassandra was unable to check the operator's login. While system_auth uses
      // SimpleStrategy, that check can lack a LOCAL_QUORUM, whereas the default superuser is looked up across the
      // cluster.
      const defaultSession = await getOrOpenSession(defaultLogin).catch(catchLoginError);
      if (!(defaultSession instanceof Error)) return defaultSession;
      if (!(session instanceof LoginRefused)) throw session;
      if (!(defaultSession instanceof LoginRefused)) throw defaultSession;
      throw new LoginRefused(
        `${session.message}, and the default role ${DEFAULT_SUPERUSER} cannot log in either: change the role's password or the secret so that they match`,
      );
    },
    acceptsLogin: async (login) => {
      const session = await open(contact, withoutPreviousCredentials(login)).catch(catchLoginError);
      if (session instanceof LoginRefused) return false;
      if (session instanceof Error) throw session;
      await session.close();
      return true;
    },
    close: async () => {
      await Promise.all([...sessionsByUsername.values()].map((session) => session.close()));
      sessionsByUsername.clear();
    },
  };
}

function catchLoginError(error: unknown): LoginRefused | StoreUnavailable {
  if (error instanceof LoginRefused || error instanceof StoreUnavailable) return error;
  throw error;
}
