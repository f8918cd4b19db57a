/**
 * The list of an environment's secrets. Templates create them empty, and `picl-idp keys init` sets their initial
 * values.
 *
 * In the deployed names and descriptions, "ring" is the Cassandra cluster, "authority" is a CA and "seal" means
 * encrypt. Webheads serve the public API, keysigners sign certificates and tokens, and dbwriters write accounts.
 */

import { hasGenerators, hasProbe, hasStore, idpKeysInKms, servingRegions, syncOf } from '../../regions/derived.ts';
import type { Environment, RingNode } from '../../regions/schema.ts';
import { pascal, type SecretName } from './names.ts';

/**
 * The type of a secret's value, which determines how `keys init` generates it. A `pair` is a secret that a caller
 * shares with a service in order to sign its requests.
 */
export type SecretKind =
  | 'key-set'
  | 'sealing-keyring'
  | 'pair'
  | 'token-signing'
  | 'loadtest-key'
  | 'loadtest-public-key'
  | 'log-authority'
  | 'log-certificate'
  | 'ring-authority'
  | 'ring-node'
  | 'ring-role'
  | 'mysql-role'
  | 'sync-mysql-role'
  | 'sync-node'
  | 'probe';

interface Declaration {
  readonly id: string;
  readonly name: SecretName;
  readonly kind: SecretKind;
  /** The secret's description in Secrets Manager. */
  readonly description: string;
  /** The Cassandra node whose certificates the secret holds. */
  readonly ringNode?: RingNode;
}

export interface SecretDeclaration extends Declaration {
  /** The regions to which Secrets Manager replicates the secret. */
  readonly replicaRegions: readonly string[];
}

const SERVICE_SECRETS: readonly Declaration[] = [
  {
    id: 'IdpKeySet',
    name: 'idp-key-set',
    kind: 'key-set',
    description: 'the keys that sign certificates; keysigners read it',
  },
  {
    id: 'TokenKeySet',
    name: 'token-key-set',
    kind: 'key-set',
    description: 'the keys that sign access tokens; keysigners read it',
  },
  {
    id: 'SealingKeyring',
    name: 'sealing-keyring',
    kind: 'sealing-keyring',
    description: 'the keys that seal what the store holds; dbwriters read it',
  },
  {
    id: 'WebheadDbwriter',
    name: 'webhead-dbwriter',
    kind: 'pair',
    description: 'what webheads sign their calls to dbwriters with',
  },
  {
    id: 'WebheadKeysigner',
    name: 'webhead-keysigner',
    kind: 'pair',
    description: 'what webheads sign their calls to keysigners with',
  },
  {
    id: 'TokenserverDbwriter',
    name: 'tokenserver-dbwriter',
    kind: 'pair',
    description: 'what token servers sign their calls to dbwriters with',
  },
  {
    id: 'OperatorDbwriter',
    name: 'operator-dbwriter',
    kind: 'pair',
    description: 'what operators sign their calls to dbwriters with',
  },
  {
    id: 'TokenSigning',
    name: 'token-signing',
    kind: 'token-signing',
    description: 'what token servers share with storage nodes',
  },
];

/** The CA and server certificate for mutual TLS between log agents and log routers. */
const LOG_ROUTER_SECRETS: readonly Declaration[] = [
  {
    id: 'LogAuthority',
    name: 'log-authority',
    kind: 'log-authority',
    description: 'the authority that log routers and machines that send lines trust; no machine reads it',
  },
  {
    id: 'LogRouter',
    name: 'log-router',
    kind: 'log-certificate',
    description: 'certificate and key of log routers; they read it',
  },
];
const LOG_AGENT_SECRET: Declaration = {
  id: 'LogAgent',
  name: 'log-agent',
  kind: 'log-certificate',
  description: 'certificate and key with which machines send log lines; every machine reads it',
};

/** Secrets of load generators, in environments that have any. */
const GENERATOR_SECRETS: readonly Declaration[] = [
  {
    id: 'LoadtestKeyPrivate',
    name: 'loadtest-key/private',
    kind: 'loadtest-key',
    description: 'the key that vouches for users of load generators; they read it',
  },
  {
    id: 'LoadtestKeyPublic',
    name: 'loadtest-key/public',
    kind: 'loadtest-public-key',
    description: 'the public half of the key of load generators; token servers read it',
  },
];

const CASSANDRA_CA_SECRETS: readonly Declaration[] = [
  {
    id: 'RingAuthorityOfNodes',
    name: 'ring-authority/nodes',
    kind: 'ring-authority',
    description: 'the authority that ring nodes trust among themselves; no machine reads it',
  },
  {
    id: 'RingAuthorityOfClients',
    name: 'ring-authority/clients',
    kind: 'ring-authority',
    description: 'the authority that clients of the ring trust; no machine reads it',
  },
];

const SYNC_SECRETS: readonly Declaration[] = [
  {
    id: 'DbwriterSyncstorage',
    name: 'dbwriter-syncstorage',
    kind: 'pair',
    description: 'the secret with which dbwriters sign their calls to storage instances',
  },
  {
    id: 'SyncMysqlRoleOperator',
    name: 'sync-mysql-role/operator',
    kind: 'sync-mysql-role',
    description: 'the master login of the Sync database; no instance reads it',
  },
  {
    id: 'SyncMysqlRoleSyncstorage',
    name: 'sync-mysql-role/syncstorage',
    kind: 'sync-mysql-role',
    description: 'the login with which storage instances connect to the Sync database',
  },
];

const DATABASE_ROLES = {
  Operator: 'operator',
  Dbwriter: 'dbwriter',
  Webhead: 'webhead',
  Tokenserver: 'tokenserver',
} as const;

/**
 * Returns an environment's secrets in declaration order. A single-instance environment has none: it generates them
 * locally.
 */
export function secretDeclarations(environment: Environment): readonly SecretDeclaration[] {
  if (environment.kind === 'box') return [];
  const [, ...secondaryRegions] = environment.regions.map(({ name }) => name);
  const [, ...secondaryServingRegions] = servingRegions(environment).map(({ name }) => name);
  const servingSecrets = [
    ...serviceSecrets(environment),
    ...LOG_ROUTER_SECRETS,
    ...storeSecrets(environment),
    ...syncSecrets(environment),
    ...probeSecrets(environment),
  ];
  // The witness region, which has only a tie-breaking Cassandra node, gets only the node and log agent secrets.
  return [
    ...servingSecrets.map((declaration) => ({
      ...declaration,
      replicaRegions: secondaryServingRegions,
    })),
    ...[LOG_AGENT_SECRET, ...cassandraNodeSecrets(environment)].map((declaration) => ({
      ...declaration,
      replicaRegions: secondaryRegions,
    })),
  ];
}

/** The services' secrets. `idp-key-set` is omitted if the certificate signing keys are in KMS. */
function serviceSecrets(environment: Environment): readonly Declaration[] {
  const inKms = idpKeysInKms(environment).length > 0;
  const generatorSecrets = hasGenerators(environment) ? GENERATOR_SECRETS : [];
  return [...SERVICE_SECRETS, ...generatorSecrets].filter(({ name }) => !(inKms && name === 'idp-key-set'));
}

function storeSecrets(environment: Environment): readonly Declaration[] {
  return [
    ...(hasStore(environment, 'cassandra') ? [...CASSANDRA_CA_SECRETS, ...cassandraRoleSecrets()] : []),
    ...(hasStore(environment, 'mysql') ? mysqlRoleSecrets() : []),
  ];
}

/** Each serving region has a node secret in advance, because no secret can be written while the primary region is down. */
function syncSecrets(environment: Environment): readonly Declaration[] {
  if (syncOf(environment) === undefined) return [];
  const nodeSecrets = servingRegions(environment).map(
    ({ name }): Declaration => ({
      id: `SyncNode${pascal(name)}`,
      name: `sync-node/${name}`,
      kind: 'sync-node',
      description: `the token secrets of the storage node in ${name}; its instances read it`,
    }),
  );
  return [...SYNC_SECRETS, ...nodeSecrets];
}

function probeSecrets(environment: Environment): readonly Declaration[] {
  if (!hasProbe(environment)) return [];
  return servingRegions(environment).map(({ name }) => ({
    id: `Probe${pascal(name)}`,
    name: `probe/${name}`,
    kind: 'probe',
    description: `the account of the probe in ${name}; token servers read it`,
  }));
}

function mysqlRoleSecrets(): readonly Declaration[] {
  return Object.entries(DATABASE_ROLES).map(([id, role]) => ({
    id: `MysqlRole${id}`,
    name: `mysql-role/${role}`,
    kind: 'mysql-role',
    description: `the MySQL login of the role ${role}`,
  }));
}

function cassandraRoleSecrets(): readonly Declaration[] {
  return Object.entries(DATABASE_ROLES).map(([id, role]) => ({
    id: `RingRole${id}`,
    name: `ring-role/${role}`,
    kind: 'ring-role',
    description: `the ring's login of the role ${role}`,
  }));
}

/** Each Cassandra node has a separate secret, because its certificates contain its IP address. */
function cassandraNodeSecrets({ regions }: Environment): readonly Declaration[] {
  return regions.flatMap(({ ringNodes }) =>
    ringNodes.map((ringNode) => ({
      id: `RingNode${ringNode.name.replace('ring-', '')}`,
      name: `ring-node/${ringNode.name}` as const,
      kind: 'ring-node',
      description: `certificates and keys of ${ringNode.name}; that node reads it`,
      ringNode,
    })),
  );
}
