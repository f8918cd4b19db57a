/** Resolves the target of a `keys` command: an environment, or a Cassandra cluster given by `--ring FILE`. */

import { CASSANDRA_ROLES } from '../../app/cassandra/admin/logins.ts';
import type { DeclaredSecret } from '../aws/secrets/declared-secrets.ts';
import { environmentKeysTarget, type KeysTarget } from '../aws/secrets/keys-target.ts';
import { requireSingleTarget, type TargetOptions } from '../cassandra/cluster/open-target.ts';
import { readRingFile } from '../cassandra/cluster/ring-file.ts';
import { openFileStore } from './file-store.ts';

/** @throws ClusterRefused listing every invalid field of the file. */
function clusterFileKeysTarget(file: string): KeysTarget {
  const { secretsFolder, regions, witness } = readRingFile(file);
  // The witness is the optional tie-breaking Cassandra node in a third region.
  const nodes = [...regions, ...(witness === undefined ? [] : [witness])].flatMap((region) => region.nodes);
  return {
    cliArguments: `--ring ${file}`,
    environment: CLUSTER_FILE_ENVIRONMENT,
    secrets: clusterSecrets(nodes),
    openStore: async () => openFileStore(secretsFolder),
    // The file describes only Cassandra nodes, so there are no service instances to list.
    startedBefore: async () => [],
  };
}

/** The environment name in the CAs of a cluster given by `--ring FILE`. */
export const CLUSTER_FILE_ENVIRONMENT = 'test';
const DNS_ZONE = 'ring.test';

/** Declares the secrets of a standalone Cassandra cluster. */
export function clusterSecrets(
  nodes: readonly { readonly name: string; readonly address: string }[],
): readonly DeclaredSecret[] {
  const declareSecret = (kind: DeclaredSecret['kind'], shortName: string): DeclaredSecret => ({
    name: `${kind}/${shortName}`,
    shortName,
    kind,
    identity: undefined,
    stackName: CLUSTER_FILE_ENVIRONMENT,
    region: 'us-east-1',
    replicaRegions: [],
  });
  return [
    ...['nodes', 'clients'].map((name) => declareSecret('ring-authority', name)),
    ...CASSANDRA_ROLES.map((name) => declareSecret('ring-role', name)),
    ...nodes.map(({ name, address }) => ({
      ...declareSecret('ring-node', name),
      identity: { address, domainNames: [`${name}.${DNS_ZONE}`] as const },
    })),
  ];
}

/** @throws ClusterRefused unless exactly one of `environment` and `ring` is set. */
export async function openKeysTarget({ environment, ring }: Omit<TargetOptions, 'contact'>): Promise<KeysTarget> {
  requireSingleTarget({ environment, ring });
  if (ring !== undefined) return clusterFileKeysTarget(ring);
  const { loadEnvironment } = await import('../project/environments.ts');
  return environmentKeysTarget(loadEnvironment(environment ?? ''));
}
