/** Rotates Cassandra role passwords in their secrets. `cluster init` then applies them to the cluster. */

import { randomBytes } from 'node:crypto';
import { LoginRefused } from '../../app/cassandra/admin/connect-error.ts';
import { type OpenCqlSession, openCqlSession } from '../../app/cassandra/admin/cql-session.ts';
import {
  CASSANDRA_ROLES,
  type CassandraLogin,
  type CassandraRole,
  cassandraLoginSchema,
  withoutPreviousCredentials,
} from '../../app/cassandra/admin/logins.ts';
import { ClusterRefused } from '../../app/platform/concurrency/wait-for-condition.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/platform/terminal/output.ts';
import type { DeclaredSecret } from '../aws/secrets/declared-secrets.ts';
import type { KeysTarget } from '../aws/secrets/keys-target.ts';
import { areInSync, waitForReplicasAndPrint } from '../aws/secrets/replicas.ts';
import type { SecretStore } from '../aws/secrets/secret-store.ts';
import { type ClusterTarget, initCommand } from '../cassandra/cluster/target.ts';

const PASSWORD_BYTES = 32;

export interface PasswordsOptions {
  readonly json: boolean;
  /** @default false */
  readonly dryRun?: boolean;
}

const STATE_TEXTS: Readonly<Record<PasswordState, string>> = {
  renewed: 'has a new password',
  'would-renew': 'would get a new password',
  waits: 'unchanged, its newest password is not yet applied to Cassandra',
};

/** `picl-idp keys renew --passwords`. @returns the exit code: 0 when the new passwords are in every region. */
export async function renewPasswordsAndPrint(
  { keys, ring: cluster }: { readonly keys: KeysTarget; readonly ring: ClusterTarget },
  { json, dryRun = false }: PasswordsOptions,
  output: Output,
): Promise<number> {
  const store = await keys.openStore();
  try {
    const onRenewed = ({ secret, state }: RenewedPassword) => {
      if (!json) output.log(`${secret.name}: ${STATE_TEXTS[state]}`);
    };
    const results = await renewPasswords(keys.secrets, {
      store,
      target: cluster,
      open: openCqlSession,
      dryRun,
      onRenewed,
    });
    const renewed = results.filter(({ state }) => state === 'renewed').map(({ secret }) => secret);
    const replicated = renewed.length === 0 ? [] : await waitForReplicasAndPrint(renewed, { store, json, output });
    const jsonResults = results.map(({ secret, state }) => ({ name: secret.name, state }));
    if (json) output.log(JSON.stringify({ environment: keys.environment, dryRun, secrets: jsonResults }));
    if (!dryRun)
      output[json ? 'error' : 'log'](`Cassandra keeps the previous passwords until you run: ${initCommand(cluster)}`);
    return areInSync(replicated) ? EXIT_OK : EXIT_FAILURE;
  } finally {
    store.close();
  }
}

type PasswordState =
  | 'renewed'
  | 'would-renew'
  /** The secret holds a new password that is not yet applied to Cassandra. */
  | 'waits';

export interface RenewedPassword {
  readonly secret: DeclaredSecret;
  readonly state: PasswordState;
}

interface PasswordRotationDeps {
  readonly store: SecretStore;
  readonly target: Pick<ClusterTarget, 'contact' | 'login' | 'cliArguments'>;
  readonly open: OpenCqlSession;
  readonly dryRun: boolean;
  /** Called with each secret's outcome as soon as it is known. */
  readonly onRenewed: (renewed: RenewedPassword) => void;
}

/**
 * Stores a new password in each role's secret. Cassandra keeps the previous password until `cluster init` runs.
 * A role is skipped while its newest password is not yet applied. Clients try only a secret's current and previous
 * versions, so another new password would leave them without the password that Cassandra accepts.
 * @throws ClusterRefused before any write if Cassandra rejects both passwords of a role.
 * @throws StoreUnavailable
 */
export async function renewPasswords(
  secrets: readonly DeclaredSecret[],
  { store, dryRun, onRenewed, ...deps }: PasswordRotationDeps,
): Promise<readonly RenewedPassword[]> {
  const roleSecrets: { secret: DeclaredSecret; version: string; isKnown: boolean }[] = [];
  for (const secret of secrets.filter(({ kind }) => kind === 'ring-role')) {
    const version = (await store.stateOf(secret))?.currentVersion;
    if (version === undefined)
      throw new ClusterRefused(`secret ${secret.name} has no value: run npx picl-idp keys init`);
    roleSecrets.push({
      secret,
      version,
      isKnown: await acceptsNewestPassword(secret.shortName as CassandraRole, deps),
    });
  }
  const renewed: RenewedPassword[] = [];
  for (const { secret, version, isKnown: isNewestApplied } of roleSecrets) {
    let state: PasswordState = isNewestApplied ? 'would-renew' : 'waits';
    if (isNewestApplied && !dryRun) {
      const value = {
        ...(await store.read(secret, cassandraLoginSchema)),
        password: randomBytes(PASSWORD_BYTES).toString('hex'),
      };
      // If a concurrent run stored its password first, that password is the one waiting to be applied.
      state = (await store.replaceVersion(secret, version, value)) === 'made' ? 'renewed' : 'waits';
    }
    renewed.push({ secret, state });
    onRenewed({ secret, state });
  }
  return renewed;
}

/**
 * Lists the roles whose newest password is not yet applied.
 * @throws ClusterRefused if Cassandra rejects both passwords of a role.
 */
export async function rolesWithPendingPassword(
  deps: Pick<PasswordRotationDeps, 'target' | 'open'>,
): Promise<readonly CassandraRole[]> {
  const pendingRoles: CassandraRole[] = [];
  for (const role of CASSANDRA_ROLES) if (!(await acceptsNewestPassword(role, deps))) pendingRoles.push(role);
  return pendingRoles;
}

/** Whether Cassandra accepts the role's newest password. @throws ClusterRefused if it rejects both passwords. */
async function acceptsNewestPassword(
  role: CassandraRole,
  { target, open }: Pick<PasswordRotationDeps, 'target' | 'open'>,
): Promise<boolean> {
  const canLogIn = async (login: CassandraLogin) => {
    try {
      await (await open(target.contact, login)).close();
      return true;
    } catch (error) {
      if (error instanceof LoginRefused) return false;
      throw error;
    }
  };
  const login = await target.login(role);
  if (await canLogIn(withoutPreviousCredentials(login))) return true;
  // `before` holds the credentials from the secret's previous version.
  if (login.before !== undefined && (await canLogIn({ ...withoutPreviousCredentials(login), ...login.before })))
    return false;
  throw new ClusterRefused(
    `Cassandra rejects every password in the secret of role ${role}: run ${initCommand(target)}`,
  );
}
