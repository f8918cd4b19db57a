/**
 * Settings of a log router, the service that receives a region's logs and forwards them to OpenSearch, S3 and
 * CloudWatch.
 */

import * as z from 'zod';
import { type Environment, readConfig } from '../../platform/settings/config.ts';
import { logLevel } from '../../platform/settings/service-settings.ts';
import {
  absolutePath,
  hostname,
  httpUrl,
  integerFrom,
  port,
  regionName,
  secretReference,
  text,
} from '../../platform/settings/setting-types.ts';

const RETENTION_DAYS_MAX = 90;
/** The minimum queue size, which is several times the size of one write batch. */
const QUEUE_BYTES_MIN = 2 ** 24;
const QUEUE_BYTES_MAX = 2 ** 44;

const name = text('a name of lower-case letters, digits and dashes, for example log-router-1', (value) =>
  /^[a-z][a-z0-9-]{0,62}$/.test(value),
);
const bucketName = text('an S3 bucket name', (value) => /^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$/.test(value));
const metricsNamespace = text('a CloudWatch namespace, for example picl-idp/prod', (value) =>
  /^(?!AWS\/)[\w./-]{1,255}$/.test(value),
);

/** Settings of a log router. The CDK app uses the same schema, so templates cannot omit or invent a setting. */
export const LOG_ROUTER_SETTINGS = z.strictObject({
  LOG_ROUTER_NAME: name.describe("the router's name within its region, and its prefix in the archive bucket"),
  LOG_ROUTER_REGION: regionName.describe("the router's region, in which it calls S3 and CloudWatch"),
  LOG_ROUTER_PORT: port.describe('TCP port that receives logs by RELP over TLS'),
  LOG_ROUTER_LISTEN_HOST: hostname
    .default('127.0.0.1')
    .describe('address to listen on; the default accepts only local connections'),
  LOG_ROUTER_CERTIFICATE: secretReference.describe(
    "the router's certificate and key, and the logging CA that also signed the agents' certificates",
  ),
  LOG_ROUTER_QUEUE_FOLDER: absolutePath.describe('directory of the disk queue, on a volume that outlives the instance'),
  LOG_ROUTER_QUEUE_BYTES_MAX: integerFrom(QUEUE_BYTES_MIN, QUEUE_BYTES_MAX).describe(
    'maximum queue size; when it is full, agents buffer their logs',
  ),
  LOG_ROUTER_SEARCH_URL: httpUrl.describe('URL of the OpenSearch domain'),
  LOG_ROUTER_SEARCH_REGION: regionName.describe('region used to sign OpenSearch requests'),
  LOG_ROUTER_SEARCH_DAYS_KEPT: integerFrom(1, RETENTION_DAYS_MAX).describe('log retention in OpenSearch, in days'),
  LOG_ROUTER_ARCHIVE_BUCKET: bucketName.optional().describe('S3 bucket for the log archive; unset disables archiving'),
  LOG_ROUTER_METRICS_NAMESPACE: metricsNamespace
    .optional()
    .describe('CloudWatch namespace for alarm metrics; unset disables metrics'),
  LOG_ROUTER_LOG_LEVEL: logLevel,
});

export type LogRouterConfig = Readonly<z.infer<typeof LOG_ROUTER_SETTINGS>>;

/**
 * Reads a log router's settings from the LOG_ROUTER_* environment variables.
 * @throws ConfigError that lists every invalid variable with its received and allowed values.
 */
export function readLogRouterConfig(environment: Environment): LogRouterConfig {
  return readConfig('LOG_ROUTER_', LOG_ROUTER_SETTINGS, environment);
}
