/** Configuration schema of the mail sink, a test SMTP server that captures email and shows it in a web inbox. */

import * as z from 'zod';
import { type Environment, readConfig } from '../../platform/settings/config.ts';
import { logLevel } from '../../platform/settings/service-settings.ts';
import { hostname, port } from '../../platform/settings/setting-types.ts';

/** The CDK app renders settings from this schema, so a template cannot omit a setting or add an unknown one. */
export const MAIL_SINK_SETTINGS = z.strictObject({
  MAIL_SINK_LISTEN_HOST: hostname.describe('listen address for SMTP and the web inbox'),
  MAIL_SINK_HTTP_PORT: port.describe('TCP port of the web inbox and its API'),
  MAIL_SINK_SMTP_PORT: port.describe('TCP port for SMTP'),
  MAIL_SINK_LOG_LEVEL: logLevel,
});

type MailSinkConfig = Readonly<z.infer<typeof MAIL_SINK_SETTINGS>>;

/**
 * Reads the MAIL_SINK_* environment variables.
 * @throws a single ConfigError that lists each invalid variable, its value and the allowed values.
 */
export function readMailSinkConfig(environment: Environment): MailSinkConfig {
  return readConfig('MAIL_SINK_', MAIL_SINK_SETTINGS, environment);
}
