/** Builds the settings (environment variables) that several services share. `role` is a service's variable prefix. */

import { hasGenerators, isSignUpOpen } from '../../regions/derived.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import type { Settings } from '../instance/user-data.ts';
import { secretReference } from '../model/names.ts';
import { CQL_PORT, INSTANCE_PORT } from '../model/ports.ts';

/** A service's listen address and the TLS certificate that its instance generates at boot. */
export function listenSettings(role: string): Record<string, string | number> {
  return {
    [`${role}_LISTEN_HOST`]: '0.0.0.0',
    [`${role}_PORT`]: INSTANCE_PORT,
    [`${role}_TLS_CERTIFICATE_FILE`]: '/run/picl-idp/tls/certificate.pem',
    [`${role}_TLS_PRIVATE_KEY_FILE`]: '/run/picl-idp/tls/private-key.pem',
  };
}

/** The environment's extra OAuth clients as a setting, or nothing if there are none. */
export function clientSettings(setting: string, { oauthClients }: Environment): Record<string, string> {
  return oauthClients === undefined ? {} : { [setting]: JSON.stringify(oauthClients) };
}

/** The sign-up policy as settings. It is always stated, because releases differ in their default. */
export function signUpSettings(role: 'BOX' | 'DBWRITER', environment: Environment): Record<string, string> {
  const { signUpAllow } = environment;
  return {
    [`${role}_SIGN_UP`]: isSignUpOpen(environment) ? 'open' : 'closed',
    ...(signUpAllow && { [`${role}_SIGN_UP_ALLOW`]: signUpAllow.join(',') }),
  };
}

/** The IP ranges that are exempt from rate limits, as a setting. Empty if there are none. */
export function exemptSettings(setting: string, { rateLimitExempt }: Environment): Record<string, string> {
  return rateLimitExempt === undefined ? {} : { [setting]: rateLimitExempt.join(',') };
}

/**
 * Adds the load generators' public addresses to the exempt ranges in `settings`.
 * CloudFormation resolves the addresses during the deploy, so they are added after the settings have been validated.
 */
export function withExemptGenerators(settings: Settings, setting: string, addresses: readonly string[]): Settings {
  if (addresses.length === 0) return settings;
  const configured = settings[setting];
  return { ...settings, [setting]: [...(configured === undefined ? [] : [configured]), ...addresses].join(',') };
}

/**
 * The per-IP limit on confirmations (cross-region reads before a request is rejected) in load tests. All simulated
 * users share the load generators' IP address and this limit has no exemptions, so it is set to the highest allowed
 * value.
 */
export const LOAD_TEST_CONFIRMATIONS_PER_ADDRESS = 10_000;

const CASSANDRA_ROLE_SECRETS = {
  WEBHEAD: 'ring-role/webhead',
  DBWRITER: 'ring-role/dbwriter',
  TOKENSERVER: 'ring-role/tokenserver',
} as const;

/** The settings with which a service connects to its region's Cassandra nodes under its own Cassandra role. */
export function ringSettings(
  role: 'WEBHEAD' | 'DBWRITER' | 'TOKENSERVER',
  environment: Environment,
  region: Region,
): Record<string, string | number> {
  return {
    [`${role}_STORE`]: 'cassandra',
    // The driver must connect to each node directly. A load balancer would hide which node responds.
    [`${role}_CASSANDRA_CONTACT_POINTS`]: region.ringNodes.map(({ address }) => address).join(','),
    [`${role}_CASSANDRA_PORT`]: CQL_PORT,
    [`${role}_CASSANDRA_DATA_CENTRE`]: region.name,
    [`${role}_CASSANDRA_ROLE_SECRET`]: secretReference(environment, CASSANDRA_ROLE_SECRETS[role]),
    ...(hasGenerators(environment)
      ? { [`${role}_CASSANDRA_CONFIRMATIONS_PER_ADDRESS_MAX`]: LOAD_TEST_CONFIRMATIONS_PER_ADDRESS }
      : {}),
  };
}
