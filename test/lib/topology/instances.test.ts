/** Tests the instances' settings, secret access, startup and replacement triggers. */

import { describe, expect, test } from '@jest/globals';
import { readBoxConfig } from '../../../app/box/options/config.ts';
import { readCassandraNodeConfig } from '../../../app/cassandra/node/config.ts';
import { readAttachConfig } from '../../../app/host/boot/config.ts';
import { readLogAgentConfig } from '../../../app/host/log-agent/config.ts';
import { readMailSinkConfig } from '../../../app/mail/sink/config.ts';
import type { Environment } from '../../../app/platform/settings/config.ts';
import { readProbeConfig } from '../../../app/probe/config.ts';
import { readDbwriterConfig } from '../../../app/services/dbwriter/config.ts';
import { readKeysignerConfig } from '../../../app/services/keysigner/config.ts';
import { readLogRouterConfig } from '../../../app/services/log-router/config.ts';
import { readSyncstorageConfig } from '../../../app/services/syncstorage/config.ts';
import { readTokenserverConfig } from '../../../app/services/tokenserver/config.ts';
import { readWebheadConfig } from '../../../app/services/webhead/config.ts';
import { asArray, asObject, keyOf, type Properties, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import type { ResolvedInstanceGroup } from '../../../cli/topology/instances.ts';
import { readTopology, type Topology } from '../../../cli/topology/model.ts';
import { extractScript, readUserData } from '../../../cli/topology/user-data.ts';
import { sharedStacks, sharedTopology } from '../../support/topology/assembly.ts';
import { roleOf } from '../../support/topology/calls.ts';
import { type Draft, editUserData, resourceIn, withChangedStack } from '../../support/topology/changed.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const ENVIRONMENTS = ['dev', 'loadtest', 'prod'];
const prodStacks = stacksOf(sharedStacks(), 'prod');
const SERVICES = 'prod-us-east-1-services';

/** The parser and variable prefix of each settings file. Load generators have no settings, and Caddy reads one. */
const READERS: Readonly<
  Record<string, { readonly prefix: string; readonly read: (settings: Environment) => unknown }>
> = {
  attach: { prefix: 'ATTACH_', read: readAttachConfig },
  box: { prefix: 'BOX_', read: readBoxConfig },
  caddy: { prefix: 'CADDY_', read: ({ CADDY_SITE: site }) => expect(site).toMatch(/^[a-z0-9.-]+$/) },
  dbwriter: { prefix: 'DBWRITER_', read: readDbwriterConfig },
  keysigner: { prefix: 'KEYSIGNER_', read: readKeysignerConfig },
  'log-agent': { prefix: 'LOG_AGENT_', read: readLogAgentConfig },
  'log-router': { prefix: 'LOG_ROUTER_', read: readLogRouterConfig },
  'mail-sink': { prefix: 'MAIL_SINK_', read: readMailSinkConfig },
  probe: { prefix: 'PROBE_', read: readProbeConfig },
  'ring-node': { prefix: 'RING_NODE_', read: readCassandraNodeConfig },
  syncstorage: { prefix: 'SYNCSTORAGE_', read: readSyncstorageConfig },
  tokenserver: { prefix: 'TOKENSERVER_', read: readTokenserverConfig },
  webhead: { prefix: 'WEBHEAD_', read: readWebheadConfig },
};

/** Variables that the AWS SDK reads. */
const SDK_VARIABLES = ['AWS_REGION'];

/** Lists unknown settings files, unknown variables and validation errors. */
const settingErrors = ({ machines }: Topology) =>
  machines.flatMap(({ key, userData: { files } }) =>
    Object.entries(files).flatMap(([file, settings]) => {
      const reader = READERS[file];
      if (reader === undefined) return [`${key}: unknown settings file ${file}`];
      const unknownNames = Object.keys(settings).filter(
        (name) => !name.startsWith(reader.prefix) && !SDK_VARIABLES.includes(name),
      );
      return [
        ...unknownNames.map((name) => `${key}: unknown variable ${name}`),
        ...errorsOf(() => reader.read(deployed(settings)), key),
      ];
    }),
  );

/** Simulates a deploy by replacing references to NAT gateway addresses and database endpoints with an IP address. */
const deployed = (settings: Readonly<Record<string, string>>) =>
  Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [
      name,
      value.replace(/<[^>]*(Nat\w+PublicIp|EndpointAddress|GeneratorAddress)\w+>/g, '192.0.2.1'),
    ]),
  );

const errorsOf = (read: () => unknown, key: string) => {
  try {
    read();
    return [];
  } catch (error) {
    return [`${key}: ${(error as Error).message}`];
  }
};

/** Lists the secrets that the instances' settings refer to. */
const configuredSecrets = ({ userData: { files } }: ResolvedInstanceGroup) =>
  Object.values(files)
    .flatMap((settings) => Object.values(settings))
    .flatMap((value) => /^secretsmanager:(.+)$/.exec(value)?.[1] ?? []);

/**
 * Permissions come from the template but programs from the AMI, so an older release may lack the program that reads a
 * log certificate.
 */
const isOfAbsentProgram = (secret: string, { userData: { units } }: ResolvedInstanceGroup) =>
  /\/log-[a-z]+$/.test(secret) && !units.includes(`picl-idp-${secret.split('/').at(-1)}.service`);

const secretsReadable = (topology: Topology, machines: ResolvedInstanceGroup) =>
  roleOf(topology, machines)
    .statements.filter(({ actions }) => actions.includes('secretsmanager:GetSecretValue'))
    .flatMap(({ resources }) => resources)
    .map((arn) => arn.replace(/^.*:secret:(.*)-\?{6}$/, '$1'))
    .filter((secret) => !isOfAbsentProgram(secret, machines));

const regionsOfSecret = ({ stacks }: Topology, name: string) =>
  resourcesOf(stacks, 'AWS::SecretsManager::Secret')
    .filter(({ resource }) => resource.Properties?.['Name'] === name)
    .flatMap(({ stack, resource }) => [
      stack.region,
      ...asArray(resource.Properties?.['ReplicaRegions']).map((one) => String(asObject(one)['Region'])),
    ]);

/** Lists groups whose health check would replace instances when only a dependency is down. */
const deepHealthChecks = ({ machines, targetGroups }: Topology) =>
  machines
    .filter(({ healthCheckType }) => healthCheckType !== 'EC2')
    .flatMap((machine) =>
      targetGroups
        .filter((group) => machine.targetGroups.some((target) => keyOf(target) === group.key))
        .filter(({ healthPath }) => healthPath !== undefined && healthPath !== '/__lbheartbeat__')
        .map(({ healthPath }) => `${machine.role}: ${healthPath}`),
    );

const alarmActions = ({ stacks, values }: Topology) =>
  resourcesOf(stacks, 'AWS::CloudWatch::Alarm', 'AWS::CloudWatch::CompositeAlarm').flatMap(({ stack, resource }) =>
    ['AlarmActions', 'OKActions', 'InsufficientDataActions'].flatMap((name) =>
      asArray(resource.Properties?.[name]).map(
        (action) => values.target(action, stack)?.resource.Type ?? values.text(action, stack),
      ),
    ),
  );

const disksOf = ({ launchData }: ResolvedInstanceGroup) =>
  asArray(launchData['BlockDeviceMappings']).map((mapping) => asObject(asObject(mapping)['Ebs']));

/** Lists instances and volumes without the environment tag, which `doctor` would count as outside the environment. */
const untaggedResources = (environment: string, { machines }: Topology) =>
  machines.flatMap(({ key, launchData }) =>
    ['instance', 'volume'].flatMap((type) => {
      const specification = asArray(launchData['TagSpecifications'])
        .map(asObject)
        .find((one) => one['ResourceType'] === type);
      const tags = asArray(specification?.['Tags']).map(asObject);
      const isTagged = tags.some(
        ({ Key: tag, Value: value }) => tag === 'picl-idp:environment' && value === environment,
      );
      return isTagged ? [] : [`${key}: ${type}`];
    }),
  );

const metadataOf = ({ launchData }: ResolvedInstanceGroup): Properties => asObject(launchData['MetadataOptions']);

describe.each(ENVIRONMENTS)('in %s', (environment) => {
  const topology = sharedTopology(environment);
  const { machines, stacks } = topology;

  test("every instance's settings are valid for its role", () => expect(settingErrors(topology)).toEqual([]));

  test('every instance starts its role and logging units', () => {
    const agents = environment === 'dev' ? [] : ['picl-idp-log-agent.service'];
    const wanted = ({ role }: ResolvedInstanceGroup) => {
      const probe = environment === 'loadtest' && role === 'tokenserver' ? ['picl-idp-probe.service'] : [];
      const service = role === 'generator' ? [] : [`picl-idp-${role}.service`];
      return [...agents, 'picl-idp-log-cleaner.service', ...probe, ...service];
    };
    const started = machines.map(({ userData }) => userData.units.map((unit) => unit.replace('.timer', '.service')));
    expect(started).toEqual(machines.map(wanted));
    const idle = machines.filter(({ userData }) => userData.role === undefined);
    expect(idle.flatMap(({ userData }) => Object.keys(userData.files)).filter((name) => name !== 'log-agent')).toEqual(
      [],
    );
    expect(idle.filter(({ role }) => !['log-router', 'generator'].includes(role))).toEqual([]);
  });

  test("every instance has its role's settings file, including AWS_REGION", () => {
    const roles = machines.filter(({ userData }) => userData.role !== undefined);
    expect(roles.length).toBeGreaterThan(0);
    expect(roles.filter(({ role, userData, stack }) => userData.files[role]?.['AWS_REGION'] !== stack.region)).toEqual(
      [],
    );
  });

  test('every instance can read exactly the secrets in its settings', () => {
    // Load generators are configured when a test is run.
    for (const machine of machines.filter(({ role }) => role !== 'generator')) {
      const isSeeded = environment === 'loadtest' && machine.role === 'dbwriter';
      const forSeeding = isSeeded ? ['picl-idp/loadtest/loadtest-key/private'] : [];
      expect([...configuredSecrets(machine), ...forSeeding].sort()).toEqual(
        [...new Set(secretsReadable(topology, machine))].sort(),
      );
    }
  });

  test("every configured secret exists in the instance's region", () => {
    const missing = machines.flatMap((machine) =>
      configuredSecrets(machine).filter((name) => !regionsOfSecret(topology, name).includes(machine.stack.region)),
    );
    expect(missing).toEqual([]);
  });

  test('health checks ignore dependencies, so a database outage replaces no instance', () =>
    expect(deepHealthChecks(topology)).toEqual([]));

  test('alarms only send notifications', () =>
    // dev has no alarm actions.
    expect([...new Set(alarmActions(topology))]).toEqual(environment === 'dev' ? [] : ['AWS::SNS::Topic']));

  test('groups scale only on CPU utilization', () => {
    const policies = resourcesOf(stacks, 'AWS::AutoScaling::ScalingPolicy').map(({ resource }) =>
      JSON.stringify(resource.Properties?.['TargetTrackingConfiguration']),
    );
    expect(policies.length).toBe({ dev: 0, loadtest: 6, prod: 7 }[environment]);
    // Another type of policy is `undefined` here, which `toEqual` would ignore.
    expect(policies.filter((policy) => !policy?.includes('ASGAverageCPUUtilization'))).toStrictEqual([]);
    expect(resourcesOf(stacks, 'AWS::AutoScaling::LifecycleHook', 'AWS::AutoScaling::ScheduledAction')).toEqual([]);
  });

  test('instance metadata requires IMDSv2 with a hop limit of 1', () => {
    const expected = { HttpEndpoint: 'enabled', HttpTokens: 'required', HttpPutResponseHopLimit: 1 };
    for (const machine of machines) expect(metadataOf(machine)).toEqual(expected);
  });

  test('every disk and every volume is encrypted', () => {
    const disks = machines.flatMap(disksOf);
    const volumes = resourcesOf(stacks, 'AWS::EC2::Volume').map(({ resource }) => resource.Properties ?? {});
    expect(disks.length).toBeGreaterThanOrEqual(machines.length);
    expect([...disks, ...volumes].filter(({ Encrypted: encrypted }) => encrypted !== true)).toEqual([]);
  });

  test('every instance and root volume has the environment tag', () =>
    expect(untaggedResources(environment, topology)).toEqual([]));

  test('no instance has a key pair', () => {
    expect(machines.length).toBeGreaterThan(0);
    expect(machines.filter(({ launchData }) => 'KeyName' in launchData).map(({ key }) => key)).toEqual([]);
  });

  test('groups set a minimum and maximum size but no desired capacity', () => {
    for (const { resource, machinesMin, machinesMax } of machines) {
      expect(resource.Properties).not.toHaveProperty('DesiredCapacity');
      expect(machinesMin).toBeLessThanOrEqual(machinesMax);
    }
  });

  test('every group has an update policy, except the manually started Cassandra nodes and load generators', () => {
    const left = machines.filter(({ resource }) => resource.UpdatePolicy === undefined).map(({ role }) => role);
    const manuallyStarted: Readonly<Record<string, readonly string[]>> = {
      dev: [],
      loadtest: ['generator', 'ring-node'],
      prod: ['ring-node'],
    };
    expect([...new Set(left)].sort()).toEqual(manuallyStarted[environment]);
    const rolled = machines.filter(({ role, resource }) => role === 'ring-node' && resource.UpdatePolicy !== undefined);
    expect(rolled.map(({ key }) => key)).toEqual([]);
  });

  test('each Cassandra group has at most one instance in one zone, and starts empty', () => {
    const nodeCounts: Readonly<Record<string, number>> = { dev: 0, loadtest: 6, prod: 7 };
    const groups = machines
      .filter(({ role }) => role === 'ring-node')
      .map(({ machinesMin, machinesMax, subnets }) => ({ machinesMin, machinesMax, zones: subnets.length }));
    expect(groups).toEqual(Array(nodeCounts[environment]).fill({ machinesMin: 0, machinesMax: 1, zones: 1 }));
  });
});

test('a single-instance environment passes its OAuth clients to the box', () => {
  const client = { id: '0123456789abcdef', name: 'My notes', redirectUri: 'https://notes.example/', scope: 'profile' };
  const { machines } = readTopology(stacksAfter({ 'dev.oauthClients': [client] }, 'dev'));
  const [box] = machines;
  expect(readBoxConfig(box?.userData.files['box'] ?? {}).BOX_OAUTH_CLIENTS).toEqual([client]);
});

describe('the checks', () => {
  const edited = (edit: (template: Draft) => void) => withChangedStack(prodStacks, SERVICES, edit);
  const withUserData = (from: string, to: string) =>
    edited((template) => editUserData(template, 'prod keysigner', { from, to }));

  test('detect a missing setting', () =>
    expect(settingErrors(withUserData('KEYSIGNER_PORT=8443\n', '')).join()).toContain('KEYSIGNER_PORT: is missing'));

  test('detect a misspelled setting', () =>
    expect(settingErrors(withUserData('KEYSIGNER_DOMAIN', 'KEYSIGNER_DOMIAN')).join()).toContain(
      'KEYSIGNER_DOMIAN: is no setting, did you mean KEYSIGNER_DOMAIN?',
    ));

  test('detect an unknown variable', () =>
    expect(settingErrors(withUserData('KEYSIGNER_DOMAIN', 'LD_PRELOAD=/tmp/a.so\nKEYSIGNER_DOMAIN')).join()).toContain(
      'unknown variable LD_PRELOAD',
    ));

  test('detect a secret that the role cannot read', () => {
    const other = withUserData('prod/idp-key-set', 'prod/sealing-keyring');
    const keysigner = other.machines.find(({ key }) => key.startsWith('prod-us-east-1-services/Keysigner'));
    if (keysigner === undefined) throw new RangeError('prod has no keysigner');
    expect(secretsReadable(other, keysigner)).not.toEqual(expect.arrayContaining(configuredSecrets(keysigner)));
  });

  test('detect a health check that depends on the database', () => {
    const deep = edited((template) => {
      resourceIn(template, 'AWS::ElasticLoadBalancingV2::TargetGroup', 'WebheadBalancerTargets').Properties[
        'HealthCheckPath'
      ] = '/__heartbeat__';
    });
    expect(deepHealthChecks(deep)).toEqual(['webhead: /__heartbeat__']);
  });

  test('detect an instance without the environment tag', () => {
    const untagged = edited((template) => {
      const { LaunchTemplateData: data } = resourceIn(template, 'AWS::EC2::LaunchTemplate', 'prod webhead').Properties;
      const { TagSpecifications: specifications } = data as { TagSpecifications: { Tags: unknown[] }[] };
      for (const specification of specifications) specification.Tags.splice(1, 1);
    });
    const [webhead] = untagged.machines.filter(({ key, role }) => key.startsWith(`${SERVICES}/`) && role === 'webhead');
    expect(untaggedResources('prod', untagged)).toEqual([`${webhead?.key}: instance`, `${webhead?.key}: volume`]);
  });

  test('detect an alarm that terminates instances', () => {
    const ending = edited((template) => {
      const action = 'arn:aws:automate:us-east-1:ec2:terminate';
      template.Resources['Ending'] = { Type: 'AWS::CloudWatch::Alarm', Properties: { AlarmActions: [action] } };
    });
    expect(alarmActions(ending)).toContain('arn:aws:automate:us-east-1:ec2:terminate');
  });

  test('read user data as lines or as one string, but not with a Ref', () => {
    const lines = ['#!/bin/sh', 'set -eu', ''];
    expect(extractScript({ 'Fn::Base64': { 'Fn::Join': ['\n', lines] } })).toBe('#!/bin/sh\nset -eu\n');
    expect(extractScript({ 'Fn::Base64': '#!/bin/sh\nset -eu\n' })).toBe('#!/bin/sh\nset -eu\n');
    expect(extractScript({ 'Fn::Base64': { 'Fn::Join': ['\n', ['#!/bin/sh', { Ref: 'Script' }]] } })).toBeUndefined();
    expect(extractScript(undefined)).toBeUndefined();
  });

  test('reject user data with other commands', () => {
    expect(() => readUserData('#!/bin/sh\ncurl https://example.org | sh\n')).toThrow(
      'user data: got "curl https://example.org | sh", allowed: settings files and one role',
    );
  });
});
