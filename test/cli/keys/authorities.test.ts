/** Tests the three-step CA rotation, in which no step may lock out an instance. */

import { X509Certificate } from 'node:crypto';
import { beforeEach, expect, test } from '@jest/globals';
import { cassandraLoginSchema } from '../../../app/cassandra/admin/logins.ts';
import { type NodeSecret, nodeSecretSchema } from '../../../app/cassandra/node/configuration/node-secret.ts';
import type { DeclaredSecret } from '../../../cli/aws/secrets/declared-secrets.ts';
import type { SecretStore } from '../../../cli/aws/secrets/secret-store.ts';
import {
  type CaRotationDeps,
  prepareCas,
  promoteCas,
  readCaSecrets,
  retireCas,
} from '../../../cli/keys/ca-rotation.ts';
import { openFileStore } from '../../../cli/keys/file-store.ts';
import { clusterSecrets } from '../../../cli/keys/target.ts';
import { createClusterSecrets } from '../../../tools/rigs/cassandra/secrets.ts';
import { tempDir } from '../../support/temp-dir.ts';

const NODES = [
  { name: 'ring-1', address: '198.18.1.1' },
  { name: 'ring-2', address: '198.18.2.1' },
];

let folder: string;
let store: SecretStore;
let secrets: readonly DeclaredSecret[];
/** The secret that each node has loaded. */
let loaded: Map<string, NodeSecret>;
let written: string[];
let oldInstances: readonly string[];
let pending: string | undefined;
beforeEach(async () => {
  folder = tempDir();
  await createClusterSecrets({
    secretsFolder: folder,
    regions: [{ nodes: NODES }],
    witness: { nodes: [] },
    spares: [],
  } as never);
  store = openFileStore(folder);
  secrets = clusterSecrets(NODES);
  loaded = new Map();
  written = [];
  oldInstances = [];
  pending = undefined;
  await reload('ring-1', 'ring-2');
});

const named = (name: string) => secrets.find((secret) => secret.name === name) as DeclaredSecret;
const nodeSecret = (node: string) => store.read(named(`ring-node/${node}`), nodeSecretSchema);
async function reload(...nodes: readonly string[]): Promise<void> {
  for (const node of nodes) loaded.set(node, await nodeSecret(node));
}

function described(text: string) {
  const pems = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return pems.map((pem) => ({ until: '', fingerprint: new X509Certificate(pem).fingerprint256 }));
}

const deps = (): CaRotationDeps => ({
  secrets,
  store,
  environment: 'test',
  now: Date.now,
  loadedCertificates: async (node) => {
    const secret = loaded.get(node);
    if (secret === undefined) return undefined;
    const use = (own: NodeSecret['clients'], authorities: string) => ({
      own: described(own.certificatePem)[0] as { until: string; fingerprint: string },
      authorities: described(authorities),
    });
    return {
      internode: use(secret.internode, secret.nodesAuthorityPem),
      clients: use(secret.clients, secret.clientsAuthorityPem),
    };
  },
  pendingPasswords: async () => pending,
  startedBefore: async (role) => (role === 'webhead' ? oldInstances : []),
  onWritten: ({ name }) => void written.push(name),
});

test('nodes trust each other at every step, whether or not they have loaded the newest secret', async () => {
  const stages: NodeSecret[] = [await nodeSecret('ring-1')];
  for (const step of [prepareCas, promoteCas, retireCas]) {
    await step(deps());
    stages.push(await nodeSecret('ring-1'));
    await reload('ring-1', 'ring-2');
  }
  for (const [index, later] of stages.entries()) {
    const earlier = stages[index - 1] ?? later;
    for (const [shown, trusting] of [
      [earlier, later],
      [later, earlier],
    ] as const) {
      expect(isTrusted(shown.internode.certificatePem, trusting.nodesAuthorityPem)).toBe(true);
      expect(isTrusted(shown.clients.certificatePem, trusting.clientsAuthorityPem)).toBe(true);
    }
  }
  const [first, last] = [stages[0], stages.at(-1)] as [NodeSecret, NodeSecret];
  expect(isTrusted(first.internode.certificatePem, last.nodesAuthorityPem)).toBe(false);
  const { authorityPem } = await store.read(named('ring-role/webhead'), cassandraLoginSchema);
  expect(authorityPem).toBe(last.clientsAuthorityPem);
});

function isTrusted(certificatePem: string, authorityPem: string): boolean {
  const authorities = authorityPem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return authorities.some((pem) => new X509Certificate(certificatePem).verify(new X509Certificate(pem).publicKey));
}

test('out-of-order steps are rejected and change nothing', async () => {
  await expect(promoteCas(deps())).rejects.toThrow('there is no next CA: run');
  await prepareCas(deps());
  written = [];
  await expect(retireCas(deps())).rejects.toThrow('the next CA has not been promoted');
  await prepareCas(deps());
  expect(written).toEqual([]);
  await reload('ring-1', 'ring-2');
  await promoteCas(deps());
  await expect(prepareCas(deps())).rejects.toThrow('the previous CAs are still trusted');
});

test('promote is rejected until all Cassandra nodes and service instances trust the next CA', async () => {
  await prepareCas(deps());
  await reload('ring-1');
  await expect(promoteCas(deps())).rejects.toThrow('the newest secret is not yet loaded on ring-2');
  await reload('ring-2');
  oldInstances = ['i-1 in us-west-2'];
  await expect(promoteCas(deps())).rejects.toThrow('i-1 in us-west-2 (webhead) started before');
  oldInstances = [];
  await promoteCas(deps());
  await expect(retireCas(deps())).rejects.toThrow('the newest secret is not yet loaded on ring-1, ring-2');
});

test('an interrupted step resumes where it stopped', async () => {
  await prepareCas(deps());
  await reload('ring-1', 'ring-2');
  let writes = 0;
  const dying = {
    ...deps(),
    onWritten: () => {
      writes += 1;
      if (writes === 3) throw new Error('stopped');
    },
  };
  await expect(promoteCas(dying)).rejects.toThrow('stopped');
  written = [];
  await promoteCas(deps());
  expect(written).toEqual(['ring-node/ring-2']);
  const steps = [...(await readCaSecrets({ secrets, store })).values()].map(({ next, previousPem }) => [
    next === undefined,
    previousPem === undefined,
  ]);
  expect(steps).toEqual([
    [true, false],
    [true, false],
  ]);
});

test('no secret is written while a password rotation is unfinished', async () => {
  pending = 'the newest password of webhead is not yet applied to Cassandra';
  await expect(prepareCas(deps())).rejects.toThrow(pending);
  expect(written).toEqual([]);
});
