/**
 * Configures an instance's log agent and log file cleaner. The agent sends logs to the log routers, which are the
 * instances that collect and forward all logs.
 */

import { readLogAgentConfig } from '../../app/host/log-agent/config.ts';
import type { Environment } from '../../regions/schema.ts';
import { internalName, secretReference } from '../model/names.ts';
import type { PolicyStatement } from '../model/policy.ts';
import { LOG_PORT } from '../model/ports.ts';
import type { ServerRole } from '../model/server-role.ts';
import { readsSecrets } from '../services/reads-secrets.ts';
import { checkedSettings, type SettingsFile } from './user-data.ts';

const AGENT = 'log-agent';

interface LogAgentOptions {
  readonly environment: Environment;
  readonly regionName: string;
  readonly role: ServerRole;
}

/** Returns the agent's settings file, or nothing if the environment has no log routers. */
export function logAgentFiles({ environment, regionName, role }: LogAgentOptions): readonly SettingsFile[] {
  if (!hasRouters(environment)) return [];
  const settings = checkedSettings(readLogAgentConfig, {
    LOG_AGENT_ROLE: role,
    LOG_AGENT_REGION: regionName,
    LOG_AGENT_ROUTERS: `${internalName(environment, 'logs')}:${LOG_PORT}`,
    LOG_AGENT_CERTIFICATE: secretReference(environment, AGENT),
  });
  return [{ name: AGENT, settings }];
}

/** The logging units that an instance starts in addition to its service. A timer starts the cleaner. */
export function unitsBesideRole(files: readonly SettingsFile[]): readonly string[] {
  return [
    ...(files.some(({ name }) => name === AGENT) ? [`picl-idp-${AGENT}.service`] : []),
    'picl-idp-log-cleaner.timer',
  ];
}

/** The IAM statements that an instance needs to send logs: read access to the agent's TLS certificate. */
export function sendsLogs(environment: Environment, regionName: string): readonly PolicyStatement[] {
  return hasRouters(environment) ? [readsSecrets(environment, { name: regionName }, [AGENT])] : [];
}

function hasRouters({ kind }: Environment): boolean {
  return kind === 'cluster';
}
