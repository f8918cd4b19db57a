/** Tests parsing and validation of the log agent's settings. */

import { expect, test } from '@jest/globals';
import { readLogAgentConfig } from '../../../../app/host/log-agent/config.ts';

test('parses LOG_AGENT_ROUTERS into host and port', () =>
  expect(
    readLogAgentConfig({
      LOG_AGENT_ROLE: 'ring-node',
      LOG_AGENT_REGION: 'us-east-1',
      LOG_AGENT_ROUTERS: 'logs.internal.example.org:2514',
      LOG_AGENT_CERTIFICATE: 'secretsmanager:picl-idp/prod/log-agent',
    }),
  ).toMatchObject({ LOG_AGENT_ROUTERS: { host: 'logs.internal.example.org', port: 2514 } }));

test('reports all invalid settings together', () => {
  const allowed = 'the host and port of the log routers, for example logs.internal.example.org:2514';
  const wrong = {
    LOG_AGENT_ROLE: 'Web head',
    LOG_AGENT_ROUTERS: 'logs.internal.example.org:70000',
    LOG_AGENT_ROUTER: 'x',
  };
  expect(() => readLogAgentConfig(wrong)).toThrow(
    [
      'settings are wrong:',
      '  LOG_AGENT_ROLE: got "Web head", allowed: an instance role, for example webhead',
      '  LOG_AGENT_REGION: is missing, allowed: a region, for example us-east-1',
      `  LOG_AGENT_ROUTERS: got "logs.internal.example.org:70000", allowed: ${allowed}`,
      '  LOG_AGENT_CERTIFICATE: is missing, allowed: file:/ABSOLUTE/PATH or secretsmanager:NAME',
      '  LOG_AGENT_ROUTER: is no setting, did you mean LOG_AGENT_ROUTERS?',
    ].join('\n'),
  );
});
