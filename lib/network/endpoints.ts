/**
 * The table of VPC endpoints and the instance roles (services) that need each endpoint. A `ring-node` runs Cassandra.
 */

import { idpKeysInKms } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import type { MachineRole } from '../machine/machine-role.ts';

export interface EndpointRow {
  /** The last part of the endpoint's service name, for example `secretsmanager`. */
  readonly service: string;
  readonly kind: 'Interface' | 'Gateway';
  readonly roles: readonly MachineRole[];
  readonly why: string;
}

/** The endpoints of a `twoRegions` environment. Tests fail if an endpoint is unused or a required one is missing. */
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
    why: 'services read secrets at startup',
  },
  {
    service: 'ec2',
    kind: 'Interface',
    roles: ['ring-node', 'log-router'],
    why: 'instances attach their volumes and network interfaces',
  },
  {
    service: 'ssm',
    kind: 'Interface',
    roles: ['webhead', 'dbwriter', 'tokenserver', 'syncstorage', 'ring-node', 'log-router', 'generator', 'mail-sink'],
    why: 'operators and State Manager',
  },
  {
    service: 'ssmmessages',
    kind: 'Interface',
    roles: ['webhead', 'dbwriter', 'tokenserver', 'syncstorage', 'ring-node', 'log-router', 'generator', 'mail-sink'],
    why: "operators' sessions and commands",
  },
  { service: 'monitoring', kind: 'Interface', roles: ['log-router'], why: 'log routers publish metrics' },
  { service: 's3', kind: 'Gateway', roles: ['log-router'], why: 'log routers write the log archive' },
];

const KMS_ENDPOINT: EndpointRow = {
  service: 'kms',
  kind: 'Interface',
  roles: ['keysigner'],
  why: 'keysigners sign certificates with KMS keys',
};

/** Returns an environment's endpoints, including KMS if its certificate signing keys are there. */
export function endpointsOf(environment: Environment): readonly EndpointRow[] {
  return idpKeysInKms(environment).length > 0 ? [...ENDPOINTS, KMS_ENDPOINT] : ENDPOINTS;
}

/** Whether a role reaches AWS by interface endpoints. */
export function usesInterfaceEndpoints(role: MachineRole): boolean {
  return ENDPOINTS.some(({ kind, roles }) => kind === 'Interface' && roles.includes(role));
}
