/** Who may log in to the ring, and what each may do there. */

import type { RingLogins, RingRole, ServiceRole } from '../logins.ts';
import { KEYSPACES } from '../ring-plan.ts';
import type { RingSession } from '../ring-session.ts';
import { DEFAULT_SUPERUSER } from '../sessions.ts';
import type { Step, StepParts } from './step.ts';

/** All that services may do, in both keyspaces. Nobody but operators changes a schema. */
const RIGHTS: Readonly<Record<ServiceRole, readonly string[]>> = {
  dbwriter: ['MODIFY', 'SELECT'],
  webhead: ['SELECT'],
  tokenserver: ['SELECT'],
};
export const SERVICE_ROLES = Object.keys(RIGHTS) as readonly ServiceRole[];

type Parts = Pick<StepParts, 'sessions' | 'logins'>;

/** The operator's role, which may do everything; made by the default superuser, whose place it takes. */
export function operatorStep({ sessions, logins }: Parts): Step {
  const { operator } = logins;
  return {
    name: 'role operator',
    isDone: async () => {
      if (!(await sessions.takes(operator))) return false;
      return (await roleStateOf(await sessions.asOperator(), operator.username))?.isSuperuser === true;
    },
    run: async () => setRole(await sessions.asSuperuser(), { logins, role: 'operator' }),
  };
}

/** Removes Cassandra's default superuser: its password is public, and its logins fail while a region is away. */
export function defaultSuperuserStep({ sessions }: Parts): Step {
  return {
    name: 'default superuser gone',
    isDone: async () => (await roleStateOf(await sessions.asOperator(), DEFAULT_SUPERUSER)) === undefined,
    run: async () => (await sessions.asOperator()).change(`DROP ROLE IF EXISTS ${DEFAULT_SUPERUSER}`),
  };
}

/** A service's role, with the password of its secret. */
export function serviceRoleStep(role: ServiceRole, { sessions, logins }: Parts): Step {
  const login = logins[role];
  return {
    name: `role ${role}`,
    isDone: async () => {
      const state = await roleStateOf(await sessions.asOperator(), login.username);
      return state?.isSuperuser === false && (await sessions.takes(login));
    },
    run: async () => setRole(await sessions.asOperator(), { logins, role }),
  };
}

/** Gives each service's role exactly the rights that it needs. */
export function rightsStep({ sessions, logins }: Parts): Step {
  const differences = async () => {
    const session = await sessions.asOperator();
    return Promise.all(SERVICE_ROLES.map((role) => rightsDifference(session, { role, name: logins[role].username })));
  };
  return {
    name: 'rights of roles',
    isDone: async () => (await differences()).every(({ missing, excess }) => missing.length + excess.length === 0),
    run: async () => {
      const session = await sessions.asOperator();
      for (const { name, missing, excess } of await differences()) {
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

/** Closes the ring to services, until `rightsStep` opens it again. */
export async function revokeRights(session: Pick<RingSession, 'change'>, logins: RingLogins): Promise<void> {
  for (const role of SERVICE_ROLES)
    for (const keyspace of KEYSPACES)
      await session.change(`REVOKE ALL PERMISSIONS ON KEYSPACE ${keyspace} FROM ${logins[role].username}`);
}

interface Right {
  readonly permission: string;
  /** As Cassandra lists it, for example `<keyspace picl>`. */
  readonly resource: string;
}

interface RightsDifference {
  readonly name: string;
  readonly missing: readonly Right[];
  readonly excess: readonly Right[];
}

/** The rights that a service's role lacks, and those that it should not have. */
export async function rightsDifference(
  session: Pick<RingSession, 'read'>,
  { role, name }: { role: ServiceRole; name: string },
): Promise<RightsDifference> {
  const rows = await session.read(`LIST ALL PERMISSIONS OF ${name}`);
  const found = rows.map((row) => ({ permission: String(row['permission']), resource: String(row['resource']) }));
  const wanted = KEYSPACES.flatMap((keyspace) =>
    RIGHTS[role].map((permission) => ({ permission, resource: `<keyspace ${keyspace}>` })),
  );
  const lacks = (among: readonly Right[]) => (right: Right) =>
    !among.some(({ permission, resource }) => permission === right.permission && resource === right.resource);
  return { name, missing: wanted.filter(lacks(found)), excess: found.filter(lacks(wanted)) };
}

/** `<keyspace picl>` as a statement names it: `KEYSPACE picl`. */
function resourceClause(resource: string): string {
  const [, words = resource] = /^<(.+)>$/.exec(resource) ?? [];
  return words.replace(/^[a-z]+/, (kind) => kind.toUpperCase());
}

/** Names of roles that are not planned, sorted. Any may have all rights: as a superuser, by grants, or by another role. */
export async function otherRoles(session: Pick<RingSession, 'read'>, logins: RingLogins): Promise<readonly string[]> {
  const known = [DEFAULT_SUPERUSER, ...Object.values(logins).map(({ username }) => username)];
  const rows = await session.read('SELECT role FROM system_auth.roles');
  const roles = rows.map(({ role }) => String(role));
  return roles.filter((role) => !known.includes(role)).sort();
}

/** What to do about a role that is not planned. */
export function otherRoleRemedy(role: string): string {
  return `unless it is meant, by picl-idp ring cql: DROP ROLE "${role}"`;
}

interface RoleState {
  readonly isSuperuser: boolean;
}

/** Undefined for a role that does not exist, or may not log in. */
export async function roleStateOf(session: Pick<RingSession, 'read'>, name: string): Promise<RoleState | undefined> {
  const [row] = await session.read('SELECT is_superuser, can_login FROM system_auth.roles WHERE role = ?', [name]);
  if (row === undefined || row['can_login'] !== true) return undefined;
  return { isSuperuser: row['is_superuser'] === true };
}

/** One statement: Cassandra refuses to set a password twice within seconds. */
async function setRole(
  session: RingSession,
  { logins, role }: { logins: StepParts['logins']; role: RingRole },
): Promise<void> {
  const { username, password } = logins[role];
  const [found] = await session.read('SELECT is_superuser FROM system_auth.roles WHERE role = ?', [username]);
  const verb = found === undefined ? 'CREATE ROLE IF NOT EXISTS' : 'ALTER ROLE';
  const isSuperuser = role === 'operator';
  // Cassandra refuses a role that says of itself what it is already.
  const standing = found?.['is_superuser'] === isSuperuser ? '' : ` AND SUPERUSER = ${isSuperuser}`;
  const options = `PASSWORD = '${password}' AND LOGIN = true${standing}`;
  await session.change(`${verb} ${username} WITH ${options}`);
}
