/** `cluster init` steps that create the Cassandra roles and set their permissions. */

import { KEYSPACES } from '../cluster-plan.ts';
import type { CqlSession } from '../cql-session.ts';
import type { CassandraLogins, CassandraRole, ServiceRole } from '../logins.ts';
import { DEFAULT_SUPERUSER } from '../sessions.ts';
import type { InitDeps, Step } from './step.ts';

/** Each service's permissions on both keyspaces. Only the operator can change the schema. */
const PERMISSIONS: Readonly<Record<ServiceRole, readonly string[]>> = {
  dbwriter: ['MODIFY', 'SELECT'],
  webhead: ['SELECT'],
  tokenserver: ['SELECT'],
};
export const SERVICE_ROLES = Object.keys(PERMISSIONS) as readonly ServiceRole[];

type Deps = Pick<InitDeps, 'sessions' | 'logins'>;

/** Creates the operator role, a superuser that replaces Cassandra's default one. */
export function operatorStep({ sessions, logins }: Deps): Step {
  const { operator } = logins;
  return {
    name: 'role operator',
    title: 'set up role operator',
    isDone: async () => {
      if (!(await sessions.acceptsLogin(operator))) return false;
      return (await readRoleState(await sessions.asOperator(), operator.username))?.isSuperuser === true;
    },
    run: async () => setRole(await sessions.asSuperuser(), { logins, role: 'operator' }),
  };
}

/** Drops the default superuser. Its password is public, and its logins fail while a region is down. */
export function defaultSuperuserStep({ sessions }: Deps): Step {
  return {
    name: 'default superuser gone',
    title: 'drop the default superuser',
    isDone: async () => (await readRoleState(await sessions.asOperator(), DEFAULT_SUPERUSER)) === undefined,
    run: async () => (await sessions.asOperator()).change(`DROP ROLE IF EXISTS ${DEFAULT_SUPERUSER}`),
  };
}

/** Creates or updates a service's role with the password from its secret. */
export function serviceRoleStep(role: ServiceRole, { sessions, logins }: Deps): Step {
  const login = logins[role];
  return {
    name: `role ${role}`,
    title: `set up role ${role}`,
    isDone: async () => {
      const state = await readRoleState(await sessions.asOperator(), login.username);
      return state?.isSuperuser === false && (await sessions.acceptsLogin(login));
    },
    run: async () => setRole(await sessions.asOperator(), { logins, role }),
  };
}

/** Grants each service role its required permissions, and revokes all others. */
export function permissionsStep({ sessions, logins }: Deps): Step {
  const diffAllRoles = async () => {
    const session = await sessions.asOperator();
    return Promise.all(SERVICE_ROLES.map((role) => diffPermissions(session, { role, name: logins[role].username })));
  };
  return {
    name: 'rights of roles',
    title: 'grant permissions',
    isDone: async () => (await diffAllRoles()).every(({ missing, excess }) => missing.length + excess.length === 0),
    run: async () => {
      const session = await sessions.asOperator();
      for (const { name, missing, excess } of await diffAllRoles()) {
        for (const { permission, resource } of excess) {
          await session.change(`REVOKE ${permission} ON ${resourceClause(resource)} FROM ${name}`);
        }
        for (const { permission, resource } of missing) {
          await session.change(`GRANT ${permission} ON ${resourceClause(resource)} TO ${name}`);
        }
      }
    },
  };
}

/** Locks services out of the cluster until `permissionsStep` runs again. */
export async function revokePermissions(session: Pick<CqlSession, 'change'>, logins: CassandraLogins): Promise<void> {
  for (const role of SERVICE_ROLES)
    for (const keyspace of KEYSPACES)
      await session.change(`REVOKE ALL PERMISSIONS ON KEYSPACE ${keyspace} FROM ${logins[role].username}`);
}

interface Permission {
  readonly permission: string;
  /** As Cassandra lists it, for example `<keyspace picl>`. */
  readonly resource: string;
}

interface PermissionsDiff {
  readonly name: string;
  readonly missing: readonly Permission[];
  readonly excess: readonly Permission[];
}

/** Returns a service role's missing and excess permissions. */
export async function diffPermissions(
  session: Pick<CqlSession, 'read'>,
  { role, name }: { role: ServiceRole; name: string },
): Promise<PermissionsDiff> {
  const rows = await session.read(`LIST ALL PERMISSIONS OF ${name}`);
  const granted = rows.map((row) => ({ permission: String(row['permission']), resource: String(row['resource']) }));
  const required = KEYSPACES.flatMap((keyspace) =>
    PERMISSIONS[role].map((permission) => ({ permission, resource: `<keyspace ${keyspace}>` })),
  );
  const isMissingFrom = (permissions: readonly Permission[]) => (candidate: Permission) =>
    !permissions.some(
      ({ permission, resource }) => permission === candidate.permission && resource === candidate.resource,
    );
  return { name, missing: required.filter(isMissingFrom(granted)), excess: granted.filter(isMissingFrom(required)) };
}

/** Converts `<keyspace picl>` to the CQL form `KEYSPACE picl`. */
function resourceClause(resource: string): string {
  const [, unbracketed = resource] = /^<(.+)>$/.exec(resource) ?? [];
  return unbracketed.replace(/^[a-z]+/, (kind) => kind.toUpperCase());
}

/**
 * Returns the sorted names of unplanned roles. Any of them could have full access, as a superuser or through direct or
 * inherited grants.
 */
export async function findUnplannedRoles(
  session: Pick<CqlSession, 'read'>,
  logins: CassandraLogins,
): Promise<readonly string[]> {
  const plannedRoles = [DEFAULT_SUPERUSER, ...Object.values(logins).map(({ username }) => username)];
  const rows = await session.read('SELECT role FROM system_auth.roles');
  const roles = rows.map(({ role }) => String(role));
  return roles.filter((role) => !plannedRoles.includes(role)).sort();
}

/** Returns the suggested fix for an unplanned role. */
export function unplannedRoleFix(role: string): string {
  return `if it is not intended, run in picl-idp ring cql: DROP ROLE "${role}"`;
}

interface RoleState {
  readonly isSuperuser: boolean;
}

/** Undefined for a role that does not exist, or may not log in. */
export async function readRoleState(session: Pick<CqlSession, 'read'>, name: string): Promise<RoleState | undefined> {
  const [row] = await session.read('SELECT is_superuser, can_login FROM system_auth.roles WHERE role = ?', [name]);
  if (row === undefined || row['can_login'] !== true) return undefined;
  return { isSuperuser: row['is_superuser'] === true };
}

/**
 * Creates or updates a role in a single statement, because Cassandra rejects two password changes within a few seconds.
 */
async function setRole(
  session: CqlSession,
  { logins, role }: { logins: InitDeps['logins']; role: CassandraRole },
): Promise<void> {
  const { username, password } = logins[role];
  const [existingRole] = await session.read('SELECT is_superuser FROM system_auth.roles WHERE role = ?', [username]);
  const verb = existingRole === undefined ? 'CREATE ROLE IF NOT EXISTS' : 'ALTER ROLE';
  const isSuperuser = role === 'operator';
  // Cassandra does not let a role set its own superuser status, even to the current value.
  const superuserClause = existingRole?.['is_superuser'] === isSuperuser ? '' : ` AND SUPERUSER = ${isSuperuser}`;
  const options = `PASSWORD = '${password}' AND LOGIN = true${superuserClause}`;
  await session.change(`${verb} ${username} WITH ${options}`);
}
