/** Tests the logging units that user data starts. */

import { expect, test } from '@jest/globals';
import { extractScript } from '../../../cli/topology/user-data.ts';
import { createInstanceGroup } from '../../../lib/instance/instance-group.ts';
import type { ServerRole } from '../../../lib/model/server-role.ts';
import { SecurityGroup } from '../../../lib/network/security-group.ts';
import type { Environment } from '../../../regions/schema.ts';
import { DEV, IMAGE, onlyIn, PROD, regionOf, stackIn } from '../../support/construct-stack.ts';

/** Returns the user data lines of an instance that has no role settings. */
function scriptIn(environment: Environment, role: ServerRole) {
  const stack = stackIn(environment, regionOf(environment, 0));
  createInstanceGroup(stack, 'Machines', {
    environment,
    role,
    name: role,
    image: IMAGE,
    instanceType: 't4g.small',
    securityGroup: new SecurityGroup(stack, 'Group', { vpcId: 'vpc-1', name: role }),
    subnetIds: ['subnet-1'],
    statements: [],
    sessions: false,
    files: [],
    machinesMin: 1,
    machinesMax: 1,
  });
  const { LaunchTemplateData: data } = onlyIn(stack, 'AWS::EC2::LaunchTemplate').Properties;
  return extractScript(data.UserData)?.split('\n').slice(2, -1);
}

const CLEANER = 'picl-idp-log-cleaner.timer';
const AGENT = [
  "cat > /etc/picl-idp/log-agent.env <<'END'",
  'LOG_AGENT_ROLE=keysigner',
  'LOG_AGENT_REGION=us-east-1',
  'LOG_AGENT_ROUTERS=logs.internal.idp.example.org:2514',
  'LOG_AGENT_CERTIFICATE=secretsmanager:picl-idp/prod/log-agent',
  'END',
  `systemctl enable --now --no-block picl-idp-log-agent.service ${CLEANER}`,
];

test('starts the agent and the cleaner without blocking the service', () =>
  expect(scriptIn(PROD, 'keysigner')).toEqual([...AGENT, 'systemctl enable --now picl-idp-keysigner.service']));

test('starts only the cleaner if the environment has no log routers', () =>
  expect(scriptIn(DEV, 'keysigner')).toEqual([
    `systemctl enable --now --no-block ${CLEANER}`,
    'systemctl enable --now picl-idp-keysigner.service',
  ]));
