/** The configuration schema of the webhead, the public HTTP service for the accounts API and web pages. */

import * as z from 'zod';
import type { VerifierVersion } from '../../domain/accounts/verifier.ts';
import { addedClients } from '../../domain/oauth/clients.ts';
import { PASSWORD_HISTORY_DAYS_MAX } from '../../domain/password-history/api.ts';
import { DAY_MS, HOUR_MS } from '../../platform/durations.ts';
import { createIssueReporter, type Environment, readConfig } from '../../platform/settings/config.ts';
import {
  callSettings,
  checkTlsFiles,
  serviceMode,
  serviceSettings,
  withRolePrefix,
} from '../../platform/settings/service-settings.ts';
import {
  absolutePath,
  addressRanges,
  flag,
  hostname,
  httpUrl,
  integerFrom,
  oneOf,
  secretReference,
} from '../../platform/settings/setting-types.ts';
import { checkReplication, replicaSettings } from '../../storage/mysql/replication/settings.ts';
import { CONFIRMATION_SETTINGS, checkStore, sessionIdleMs, storeSettings } from '../../storage/settings.ts';

/** The CDK app renders settings from this schema, so a template cannot omit a setting or add an unknown one. */
export const WEBHEAD_SETTINGS = z
  .strictObject({
    WEBHEAD_ENVIRONMENT: serviceMode,
    ...serviceSettings('WEBHEAD'),
    WEBHEAD_PROCESSES: integerFrom(1, 256).describe('number of worker processes that share the port'),
    WEBHEAD_PUBLIC_URL: httpUrl.describe('URL that clients use; request MACs cover its host and port'),
    WEBHEAD_CONTENT_URL: httpUrl.describe('base URL of the pages that emails link to'),
    WEBHEAD_TOKENS_URL: httpUrl
      .optional()
      .describe('public URL of the token server, advertised to Firefox; if unset, Sync is unavailable'),
    WEBHEAD_OAUTH_CLIENTS: addedClients.optional().describe('additional OAuth clients, as JSON'),
    WEBHEAD_MAIL: flag
      .default(true)
      .describe('whether the dbwriters send email; if not, the pages refer users to the operator'),
    WEBHEAD_SIGN_UP_FORM: flag
      .default(true)
      .describe('offer sign-up on the pages; the dbwriters decide who may sign up'),
    WEBHEAD_PAIRING: flag
      .default(false)
      .describe('offer pairing by QR code; its state is in memory, so all requests must reach one process'),
    WEBHEAD_PASSWORD_HISTORY_DAYS: integerFrom(0, PASSWORD_HISTORY_DAYS_MAX)
      .optional()
      .describe("days for which a box's storage service keeps the password history; if unset or 0, it is not offered"),
    WEBHEAD_PAGES_FOLDER: absolutePath.describe('directory of the built pages'),
    ...storeSettings('WEBHEAD'),
    ...replicaSettings('WEBHEAD'),
    ...withRolePrefix('WEBHEAD_MYSQL', CONFIRMATION_SETTINGS),
    WEBHEAD_DBWRITER_URL: httpUrl.describe("URL of this region's dbwriters"),
    WEBHEAD_DBWRITER_SECRET: secretReference.describe('secret shared with the dbwriters'),
    WEBHEAD_KEYSIGNER_URL: httpUrl.describe("URL of this region's keysigners"),
    WEBHEAD_KEYSIGNER_SECRET: secretReference.describe('secret shared with the keysigners'),
    ...callSettings('WEBHEAD'),
    WEBHEAD_VERIFIER_VERSION: oneOf('0', '1', '2')
      .transform((text) => Number(text) as VerifierVersion)
      .default(2)
      .describe('hashing scheme for new passwords; defaults to the newest'),
    WEBHEAD_STRETCHER_THREADS: integerFrom(1, 128).describe('concurrent password hashes, 64 MiB each'),
    WEBHEAD_STRETCHER_WAITING_MAX: integerFrom(0, 10_000)
      .default(100)
      .describe('maximum queued password hashes; further requests get 503'),
    WEBHEAD_STRETCHER_WAIT_MS_MAX: integerFrom(100, 25_000)
      .default(15_000)
      .describe('how long a password hash may stay queued before the request gets 503'),
    WEBHEAD_LIMITS: flag.default(true).describe('enable rate limits'),
    WEBHEAD_RATE_LIMIT_EXEMPT: addressRanges
      .default([])
      .describe('client addresses and CIDR ranges that may fill the whole queue of password hashes'),
    WEBHEAD_CLIENT_ADDRESS_DEPTH: integerFrom(0, 10)
      .default(0)
      .describe(
        'position of the client address from the right of X-Forwarded-For, one per trusted proxy or load balancer; 0 ignores the header, which clients could forge',
      ),
    WEBHEAD_CORS_ORIGIN: z
      .string()
      .regex(/^(\*|https?:\/\/[^\s/]+)$/, { error: '* or an origin' })
      .default('*')
      .describe('allowed CORS origin; * is safe because requests are signed and use no cookies'),
    WEBHEAD_REDIRECT_DOMAIN: hostname.describe('pages redirect only to this domain and its subdomains'),
    WEBHEAD_HAWK_SKEW_SECONDS: integerFrom(1, 3600)
      .optional()
      .describe(
        'enables strict Hawk with this maximum clock skew, rejecting replayed and unsigned requests, which locks out current Firefox on desktops and phones; if unset, checks are lenient',
      ),
    WEBHEAD_SESSION_IDLE_MS: sessionIdleMs,
    WEBHEAD_SESSION_TOUCH_AFTER_MS: integerFrom(0, 30 * DAY_MS)
      .default(HOUR_MS)
      .describe("minimum interval between updates of a session's last access time, which avoids a write per request"),
  })
  .check((payload) => {
    const { value } = payload;
    const reportIssue = createIssueReporter(payload);
    checkStore('WEBHEAD', value, reportIssue);
    checkReplication('WEBHEAD', value, reportIssue);
    checkTlsFiles('WEBHEAD', value, reportIssue);
    if (value.WEBHEAD_PAIRING && value.WEBHEAD_PROCESSES > 1)
      reportIssue('WEBHEAD_PAIRING', 'false if WEBHEAD_PROCESSES is above 1');
    if (value.WEBHEAD_ENVIRONMENT === 'production') {
      if (!value.WEBHEAD_PUBLIC_URL.startsWith('https:'))
        reportIssue('WEBHEAD_PUBLIC_URL', 'an https URL in production');
      if (!value.WEBHEAD_CONTENT_URL.startsWith('https:'))
        reportIssue('WEBHEAD_CONTENT_URL', 'an https URL in production');
    }
    if (value.WEBHEAD_ENVIRONMENT !== 'development') {
      if (!value.WEBHEAD_LIMITS) reportIssue('WEBHEAD_LIMITS', `true in ${value.WEBHEAD_ENVIRONMENT}`);
      if (value.WEBHEAD_VERIFIER_VERSION === 0)
        reportIssue('WEBHEAD_VERIFIER_VERSION', `1 or 2 in ${value.WEBHEAD_ENVIRONMENT}`);
    }
  });

export type WebheadConfig = Readonly<z.infer<typeof WEBHEAD_SETTINGS>>;

/**
 * Reads the WEBHEAD_* environment variables.
 * @throws a single ConfigError that lists every invalid variable.
 */
export function readWebheadConfig(environment: Environment): WebheadConfig {
  return readConfig('WEBHEAD_', WEBHEAD_SETTINGS, environment);
}
