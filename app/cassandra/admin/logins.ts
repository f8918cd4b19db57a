/** Credentials of the Cassandra roles, as stored in their secrets. */

import * as z from 'zod';

/** `operator` is a superuser. `roles.ts` defines the permissions of the other roles. */
export const RING_ROLES = ['operator', 'dbwriter', 'webhead', 'tokenserver'] as const;
export type RingRole = (typeof RING_ROLES)[number];
export type ServiceRole = Exclude<RingRole, 'operator'>;

/** Role statements do not support bind parameters, so names and passwords must be safe to interpolate into CQL. */
const PLAIN = /^[\w-]+$/;

export const ringLoginSchema = z.strictObject({
  username: z.string().regex(PLAIN).max(64),
  password: z.string().regex(PLAIN).max(256),
  /** The CA of the nodes' client-facing certificates. Holds two concatenated certificates during a rotation. */
  authorityPem: z.string().startsWith('-----BEGIN CERTIFICATE-----'),
});
export type RingLogin = z.infer<typeof ringLoginSchema> & {
  /** The previous credentials, used if Cassandra does not have the new password yet. @default - none */
  readonly before?: Pick<z.infer<typeof ringLoginSchema>, 'username' | 'password'>;
};
export type RingLogins = Readonly<Record<RingRole, RingLogin>>;

/** Builds a login from the current and previous versions of its secret. */
export function ringLoginOf(
  newest: z.infer<typeof ringLoginSchema>,
  previous: z.infer<typeof ringLoginSchema> | undefined,
): RingLogin {
  if (previous === undefined || previous.password === newest.password) return newest;
  return { ...newest, before: { username: previous.username, password: previous.password } };
}

/** Returns the login without its previous credentials. */
export function newestOf({ before: _before, ...newest }: RingLogin): RingLogin {
  return newest;
}
