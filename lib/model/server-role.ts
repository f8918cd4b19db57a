/** The roles that an EC2 instance can have. The role determines which service the instance's user data starts. */

/**
 * A `webhead` serves the public API, a `keysigner` signs certificates and access tokens, and a `dbwriter` writes
 * accounts. A `ring-node` runs Cassandra. `generator` and `mail-sink` are for load tests. A `box` runs all
 * services.
 */
export type ServerRole =
  | 'webhead'
  | 'keysigner'
  | 'dbwriter'
  | 'tokenserver'
  | 'syncstorage'
  | 'ring-node'
  | 'log-router'
  | 'generator'
  | 'mail-sink'
  | 'box';

/** These services run one process, which does most of its work on one thread. */
const SINGLE_THREADED_ROLES: readonly string[] = ['dbwriter', 'tokenserver', 'syncstorage'] satisfies ServerRole[];

/** The number of an instance's vCPUs that a role's service can keep busy. */
export function usableVcpus(role: string, vcpus: number): number {
  return SINGLE_THREADED_ROLES.includes(role) ? 1 : vcpus;
}

/** The systemd unit that runs a role's service. */
export function unitOf(role: ServerRole): string {
  return `picl-idp-${role}.service`;
}
