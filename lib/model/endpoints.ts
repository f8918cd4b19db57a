/**
 * The table of VPC endpoints and the instance roles (services) that need each endpoint. A `ring-node` runs Cassandra.
 */

import { ZONES_WITHOUT_SES_ENDPOINT } from '../../regions/aws-facts.ts';
import { idpKeysInKms } from '../../regions/derived.ts';
import type { Environment, Region, TwoRegions, Zone } from '../../regions/schema.ts';
import type { ServerRole } from './server-role.ts';

export interface EndpointRow {
  /** The last part of the endpoint's service name, for example `secretsmanager`. */
  readonly service: string;
  readonly kind: 'Interface' | 'Gateway';
  readonly roles: readonly ServerRole[];
  readonly reason: string;
}

/** The roles on which operators can open SSM sessions. */
const SESSION_ROLES: readonly ServerRole[] = [
  'webhead',
  'dbwriter',
  'tokenserver',
  'syncstorage',
  'ring-node',
  'log-router',
  'generator',
  'mail-sink',
];

/** The endpoints of every `twoRegions` environment. Tests fail if an endpoint is unused or a required one is missing. */
export const ENDPOINTS: readonly EndpointRow[] = [
  {
    service: 'secretsmanager',
    kind: 'Interface',
    roles: [
      'webhead',
      'keysigner',
      'dbwriter',
      'tokenserver',
      'syncstorage',
      'ring-node',
      'log-router',
      'generator',
      'mail-sink',
    ],
    reason: 'services read secrets at startup',
  },
  {
    service: 'ec2',
    kind: 'Interface',
    roles: ['ring-node', 'log-router'],
    reason: 'instances attach their volumes and network interfaces',
  },
  {
    service: 'ssm',
    kind: 'Interface',
    roles: SESSION_ROLES,
    reason: 'operators and State Manager',
  },
  {
    service: 'ssmmessages',
    kind: 'Interface',
    roles: SESSION_ROLES,
    reason: "operators' sessions and commands",
  },
  {
    service: 'monitoring',
    kind: 'Interface',
    roles: ['log-router', 'tokenserver'],
    reason: 'log routers and the probe publish metrics',
  },
  { service: 's3', kind: 'Gateway', roles: ['log-router'], reason: 'log routers write the log archive' },
];

const KMS_ENDPOINT: EndpointRow = {
  service: 'kms',
  kind: 'Interface',
  roles: ['keysigner'],
  reason: 'keysigners sign certificates with KMS keys',
};

/** Returns an environment's endpoints: `ENDPOINTS`, and those that its settings need. */
export function endpointsOf(environment: Environment): readonly EndpointRow[] {
  const { recordSessions, isolateDbwriters } = environment.security ?? {};
  const rows = [...ENDPOINTS];
  const add = (service: string, roles: readonly ServerRole[], reason: string) =>
    rows.push({ service, kind: 'Interface', roles, reason });
  if (idpKeysInKms(environment).length > 0) rows.push(KMS_ENDPOINT);
  if (recordSessions) add('logs', SESSION_ROLES, 'SSM agents record sessions, and dbwriters write the journal');
  else if (isolateDbwriters) add('logs', ['dbwriter'], 'dbwriters write the journal');
  if (isolateDbwriters) add('sns', ['dbwriter'], 'dbwriters publish account events');
  if (isolateDbwriters && environment.mail.via === 'ses') {
    add('email', ['dbwriter'], 'dbwriters send email');
    add('sqs', ['dbwriter', 'tokenserver'], 'dbwriters read bounces, and token servers read account events');
  }
  return rows;
}

/** Returns the zones in which an interface endpoint has addresses. Instances in the other zones use those. */
export function endpointZones(service: string, region: Region, zones: TwoRegions['endpointZones']): readonly Zone[] {
  const offered = region.zones.filter(({ id }) => service !== 'email' || !ZONES_WITHOUT_SES_ENDPOINT.includes(id));
  return (offered.length > 0 ? offered : region.zones).slice(0, { one: 1, two: 2, all: undefined }[zones]);
}

/** Whether a role reaches AWS by interface endpoints. */
export function usesInterfaceEndpoints(role: ServerRole): boolean {
  return ENDPOINTS.some(({ kind, roles }) => kind === 'Interface' && roles.includes(role));
}
