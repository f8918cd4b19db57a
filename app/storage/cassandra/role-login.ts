/**
 * Provides a service's Cassandra credentials and reloads their secret, so that the password and CA can be rotated
 * without a restart.
 */

import type cassandra from 'cassandra-driver';
import * as z from 'zod';
import { createLogThrottle, type Log } from '../../platform/log/log.ts';
import { readJsonSecret, readPreviousJsonSecret } from '../../platform/settings/secrets.ts';

const credentialsSchema = z.strictObject({
  username: z.string().min(1).max(64),
  password: z.string().min(1).max(256),
  /** The CA certificate for Cassandra nodes. During a rotation, both CAs are concatenated. */
  authorityPem: z.string().startsWith('-----BEGIN CERTIFICATE-----'),
});
type Credentials = z.infer<typeof credentialsSchema>;

export interface RoleLogin {
  /** Authenticates each new connection with the currently selected credentials. */
  readonly provider: cassandra.auth.AuthProvider;
  /** Returns the trusted CA certificates, in PEM. */
  caCertificates(): string;
  /**
   * Reports a connection failure. If the credentials were rejected or the node's CA is unknown, reloads the secret. The
   * next connection uses the newest credentials, or the previous ones if Cassandra does not have the newest yet.
   * @param endpoint `ADDRESS:PORT`, as the driver formats it.
   */
  reportFailure(endpoint: string, error: unknown): void;
  /** Waits for any reload in progress. @returns a version number that changes with the credentials or CAs. */
  version(): Promise<number>;
}

interface RoleLoginOptions {
  readonly driver: typeof cassandra;
  /** The setting that names the secret. */
  readonly reference: string;
  readonly log: Log;
  readonly now?: () => number;
}

/**
 * Minimum interval between reloads. Without it, bad credentials would trigger a reload for every node every few
 * seconds.
 */
const RELOAD_INTERVAL_MS = 2000;
const LOG_INTERVAL_MS = 60_000;

/** Matches Cassandra's message for a wrong username or password, as opposed to a failed lookup. */
const WRONG_LOGIN = /are incorrect/;
const UNTRUSTED = /^(?:SELF_SIGNED_CERT|DEPTH_ZERO|UNABLE_TO_|CERT_SIGNATURE)/;

/** Reads a role's secret. @throws SecretUnavailable */
export async function openRoleLogin({ driver, reference, log, now = Date.now }: RoleLoginOptions): Promise<RoleLogin> {
  const newest = await readJsonSecret(reference, credentialsSchema);
  const state = { login: newest, caCertificates: newest.authorityPem, version: 0 };
  /**
   * The credentials last used for each endpoint. The driver opens one connection per endpoint at a time, so a rejection
   * refers to these.
   */
  const credentialsByEndpoint = new Map<string, Credentials>();
  const mayReload = createLogThrottle({ intervalMs: RELOAD_INTERVAL_MS, now });
  const mayLog = createLogThrottle({ intervalMs: LOG_INTERVAL_MS, now });
  let pendingReload: Promise<void> | undefined;

  const reload = async (isLoginRefused: boolean) => {
    const current = await readJsonSecret(reference, credentialsSchema);
    if (current.authorityPem !== state.caCertificates) {
      Object.assign(state, { caCertificates: current.authorityPem, version: state.version + 1 });
      log.info('reloaded the Cassandra secret: the CA has changed');
    }
    if (!isLoginRefused) return;
    const previous = await readPreviousJsonSecret(reference, credentialsSchema);
    const alternative = [current, previous].find(
      (candidate) => candidate !== undefined && !isSameLogin(candidate, state.login),
    );
    if (alternative === undefined) return;
    Object.assign(state, { login: alternative, version: state.version + 1 });
    if (alternative === current)
      log.info('Cassandra rejected the previous credentials: trying the newest version of the secret');
    else if (mayLog()) {
      const remedy = "run picl-idp cluster init to set the role's password from its secret";
      log.warn(
        { fault: 'login', remedy },
        'Cassandra rejected the newest credentials: trying the previous version of the secret',
      );
    }
  };

  // The driver accepts only instances of its own provider classes.
  const provider = new driver.auth.PlainTextAuthProvider(newest.username, newest.password);
  provider.newAuthenticator = (endpoint, name) => {
    const { username, password } = state.login;
    credentialsByEndpoint.set(endpoint, state.login);
    return new driver.auth.PlainTextAuthProvider(username, password).newAuthenticator(endpoint, name);
  };

  return {
    provider,
    caCertificates: () => state.caCertificates,
    reportFailure: (endpoint, error) => {
      const { name, message, code } = error as Partial<Error & { code: unknown }>;
      const isLoginRefused = name === 'AuthenticationError' && WRONG_LOGIN.test(message ?? '');
      if (!isLoginRefused && !UNTRUSTED.test(String(code))) return;
      // Ignore a late rejection of credentials that have already been replaced.
      if (isLoginRefused && credentialsByEndpoint.get(endpoint) !== state.login) return;
      if (pendingReload !== undefined || !mayReload()) return;
      pendingReload = reload(isLoginRefused)
        .catch((err: unknown) =>
          log.error({ err }, 'cannot reload the Cassandra secret: using the last known credentials'),
        )
        .finally(() => {
          pendingReload = undefined;
        });
    },
    version: async () => {
      await pendingReload;
      return state.version;
    },
  };
}

function isSameLogin(left: Credentials, right: Credentials): boolean {
  return left.username === right.username && left.password === right.password;
}
