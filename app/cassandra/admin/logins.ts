/** Credentials of the Cassandra roles, as stored in their secrets. */

import * as z from 'zod';

/** `operator` is a superuser. `roles.ts` defines the permissions of the other roles. */
export const CASSANDRA_ROLES = ['operator', 'dbwriter', 'webhead', 'tokenserver'] as const;
export type CassandraRole = (typeof CASSANDRA_ROLES)[number];
export type ServiceRole = Exclude<CassandraRole, 'operator'>;

/** Role statements do not support bind parameters, so names and passwords must be safe to interpolate into CQL. */
const CQL_SAFE_TEXT = /^[\w-]+$/;

export const cassandraLoginSchema = z.strictObject({
  username: z.string().regex(CQL_SAFE_TEXT).max(64),
  password: z.string().regex(CQL_SAFE_TEXT).max(256),
  /** The CA of the nodes' client-facing certificates. Holds two concatenated certificates during a rotation. */
  authorityPem: z.string().startsWith('-----BEGIN CERTIFICATE-----'),
});
export type CassandraLogin = z.infer<typeof cassandraLoginSchema> & {
  /** The previous credentials, used if Cassandra does not have the new password yet. @default - none */
  readonly before?: Pick<z.infer<typeof cassandraLoginSchema>, 'username' | 'password'>;
};
export type CassandraLogins = Readonly<Record<CassandraRole, CassandraLogin>>;

/** Builds a login from the current and previous versions of its secret. */
export function loginFromSecretVersions(
  current: z.infer<typeof cassandraLoginSchema>,
  previous: z.infer<typeof cassandraLoginSchema> | undefined,
): CassandraLogin {
  if (previous === undefined || previous.password === current.password) return current;
  return { ...current, before: { username: previous.username, password: previous.password } };
}

/** Returns the login without its previous credentials. */
export function withoutPreviousCredentials({ before: _before, ...current }: CassandraLogin): CassandraLogin {
  return current;
}
