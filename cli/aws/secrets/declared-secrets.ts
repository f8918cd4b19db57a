/**
 * Lists the Secrets Manager secrets that an environment's templates create empty, and that `picl-idp keys init` fills.
 */

import type { CertificateIdentity } from '../../../app/platform/certificates/certificates.ts';
import {
  internalName,
  logAgentHost,
  ringNodeHost,
  type SecretName,
  secretName,
  stackName,
} from '../../../lib/model/names.ts';
import { type SecretKind, secretDeclarations } from '../../../lib/model/secret-declarations.ts';
import { primaryRegion, syncNodeUrl } from '../../../regions/derived.ts';
import type { Environment, RingNode } from '../../../regions/schema.ts';

export interface DeclaredSecret {
  /** The full secret name, for example `picl-idp/prod/idp-key-set`. */
  readonly name: string;
  /** The last segment of the name. */
  readonly shortName: string;
  readonly kind: SecretKind;
  readonly stackName: string;
  readonly region: string;
  readonly replicaRegions: readonly string[];
  /** The subject of the secret's certificates, if it has any. */
  readonly identity: CertificateIdentity | undefined;
  /** The storage node of a `sync-node` secret. */
  readonly nodeUrl?: string;
}

/** A single-instance environment declares no secrets. */
export function declaredSecrets(environment: Environment): readonly DeclaredSecret[] {
  const primary = primaryRegion(environment);
  return secretDeclarations(environment).map(({ name, kind, ringNode: cassandraNode, replicaRegions }) => ({
    name: secretName(environment, name),
    shortName: shortNameOf(name),
    kind,
    stackName: stackName(environment, primary, 'secrets'),
    region: primary.name,
    replicaRegions,
    identity:
      cassandraNode === undefined
        ? logCertificateIdentity(environment, name)
        : nodeCertificateIdentity(environment, cassandraNode),
    ...(kind === 'sync-node' ? { nodeUrl: syncNodeUrl(environment, shortNameOf(name)) } : {}),
  }));
}

/** For kinds of which an environment has one secret. @throws Error if it has none. */
export function secretOfKind(secrets: readonly DeclaredSecret[], kind: SecretKind): DeclaredSecret {
  const match = secrets.find((secret) => secret.kind === kind);
  if (match === undefined) throw new Error(`${kind}: the environment declares no such secret`);
  return match;
}

export function probeSecretOf(environment: Environment, region: string): DeclaredSecret {
  const ofRegion = declaredSecrets(environment).filter(({ shortName }) => shortName === region);
  return secretOfKind(ofRegion, 'probe');
}

/** The URLs that the environment's storage node can have, one per serving region. */
export function declaredNodes(secrets: readonly DeclaredSecret[]): readonly string[] {
  return secrets.flatMap(({ nodeUrl }) => nodeUrl ?? []);
}

function shortNameOf(name: SecretName): string {
  return name.slice(name.lastIndexOf('/') + 1);
}

/** Log certificates carry only a DNS name: the load balancer's name for routers, and one shared name for all agents. */
function logCertificateIdentity(environment: Environment, name: SecretName): CertificateIdentity | undefined {
  if (name === 'log-router') return { domainNames: [internalName(environment, 'logs')] };
  return name === 'log-agent' ? { domainNames: [logAgentHost(environment)] } : undefined;
}

/**
 * Returns the subject of a Cassandra node's certificates. It includes the load balancer's DNS name, because operators
 * connect through the load balancer.
 */
function nodeCertificateIdentity(environment: Environment, node: RingNode): CertificateIdentity {
  return { address: node.address, domainNames: [ringNodeHost(environment, node), internalName(environment, 'ring')] };
}
