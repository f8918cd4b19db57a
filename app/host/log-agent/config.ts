/** Settings of the log agent, the rsyslogd process that ships an instance's logs to the log routers. */

import * as z from 'zod';
import { type Environment, readConfig } from '../../platform/settings/config.ts';
import { regionName, secretReference, text } from '../../platform/settings/setting-types.ts';

const role = text('an instance role, for example webhead', (value) => /^[a-z][a-z-]{0,62}$/.test(value));

/**
 * The endpoint of the log routers, the servers that receive logs from all instances. Their certificate must match the
 * host name.
 */
const routers = text(
  'the host and port of the log routers, for example logs.internal.example.org:2514',
  (value) => /^[a-z0-9][a-z0-9.-]{0,252}:[1-9]\d{0,4}$/.test(value) && Number(value.split(':')[1]) <= 65_535,
).transform((value) => {
  const [host = '', port] = value.split(':');
  return { host, port: Number(port) };
});

/**
 * Settings of `machine.js log-agent`. The CDK app uses the same schema, so templates cannot omit or invent a setting.
 */
export const LOG_AGENT_SETTINGS = z.strictObject({
  LOG_AGENT_ROLE: role.describe('the instance role, added to every log line'),
  LOG_AGENT_REGION: regionName.describe("the instance's region, added to every log line"),
  LOG_AGENT_ROUTERS: routers.describe('the log routers that receive the logs by RELP over TLS'),
  LOG_AGENT_CERTIFICATE: secretReference.describe(
    "the agent's certificate and key, and the logging CA that also signed the routers' certificate",
  ),
});

export type LogAgentConfig = Readonly<z.infer<typeof LOG_AGENT_SETTINGS>>;

/**
 * Reads the log agent's settings from the LOG_AGENT_* environment variables.
 * @throws ConfigError that lists every invalid variable with its received and allowed values.
 */
export function readLogAgentConfig(environment: Environment): LogAgentConfig {
  return readConfig('LOG_AGENT_', LOG_AGENT_SETTINGS, environment);
}
