/** Generates the initial values of declared secrets and waits for their replication. Never overwrites a value. */

import { randomBytes } from 'node:crypto';
import { createSigningSecret } from '../../app/assignments/signing-secret.ts';
import { createKeyring } from '../../app/dbwriter/keyring.ts';
import { createKeySet } from '../../app/keysigner/key-set.ts';
import { createAssertionKey, createPrivateHalf, privateKeySchema } from '../../app/loadtest/assertion-maker.ts';
import { createLogAuthority, createLogCertificate } from '../../app/operator/keys/log-certificates.ts';
import { createAuthority, createNodeCertificate } from '../../app/operator/keys/ring-certificates.ts';
import { createPairSecrets } from '../../app/platform/secrets.ts';
import type { SecretKind } from '../../lib/secrets/declarations.ts';
import { type Authority, authoritySchema, trustedPem } from './authority.ts';
import type { DeclaredSecret } from './declared-secrets.ts';
import type { ReplicaState, SecretState, SecretStore } from './secret-store.ts';

type FilledState = 'made' | 'kept' | 'would-make';

export interface FilledSecret {
  readonly secret: DeclaredSecret;
  readonly state: FilledState;
}

interface FillParts {
  readonly store: SecretStore;
  readonly environment: string;
  readonly now: () => number;
  readonly dryRun: boolean;
  /** Called for each secret as soon as it has a value. */
  readonly onFilled: (filled: FilledSecret) => void;
}

/** Some declared secrets do not exist in the account. The message names the stacks to deploy. */
class SecretsMissing extends Error {
  override readonly name = 'SecretsMissing';
}

/** Creation order. CAs come first because they sign the certificates. */
const ORDER: readonly SecretKind[] = [
  'ring-authority',
  'log-authority',
  'key-set',
  'sealing-keyring',
  'pair',
  'token-signing',
  'loadtest-key',
  'loadtest-public-key',
  'log-certificate',
  'ring-node',
  'ring-role',
];
const PASSWORD_BYTES = 32;

type AuthorityName = 'nodes' | 'clients';

/**
 * Generates a value for each empty secret. Safe to interrupt and rerun; concurrent runs store each value once.
 * @throws SecretsMissing before any write if a secret does not exist.
 */
export async function fillSecrets(
  secrets: readonly DeclaredSecret[],
  parts: FillParts,
): Promise<readonly FilledSecret[]> {
  const standings = await standingsOf(secrets, parts.store);
  const ordered = [...standings].sort(([left], [right]) => ORDER.indexOf(left.kind) - ORDER.indexOf(right.kind));
  const filled: FilledSecret[] = [];
  for (const [secret, standing] of ordered) {
    const state = await fill(secret, standing, { ...parts, secrets });
    filled.push({ secret, state });
    parts.onFilled({ secret, state });
  }
  return filled;
}

async function standingsOf(
  secrets: readonly DeclaredSecret[],
  store: SecretStore,
): Promise<ReadonlyMap<DeclaredSecret, SecretState>> {
  const standings = new Map<DeclaredSecret, SecretState>();
  const missing: DeclaredSecret[] = [];
  for (const secret of secrets) {
    const standing = await store.stateOf(secret);
    if (standing === undefined) missing.push(secret);
    else standings.set(secret, standing);
  }
  if (missing.length === 0) return standings;
  const stackNames = [...new Set(missing.map(({ stackName }) => stackName))];
  const names = missing.map(({ name, region }) => `${name} in ${region}`);
  throw new SecretsMissing(
    `secrets not found: ${names.join(', ')}; deploy them first: npx cdk deploy ${stackNames.join(' ')}`,
  );
}

async function fill(
  secret: DeclaredSecret,
  { arn, currentVersion }: SecretState,
  parts: FillParts & { readonly secrets: readonly DeclaredSecret[] },
): Promise<FilledState> {
  if (currentVersion !== undefined) return 'kept';
  if (parts.dryRun) return 'would-make';
  const value = await makeValue(secret, parts);
  // Check again, because an operator may have stored a value in the meantime.
  if ((await parts.store.stateOf(secret))?.currentVersion !== undefined) return 'kept';
  const put = await parts.store.putFirst(secret, arn, value);
  if (put === 'made') return 'made';
  const standing = await parts.store.stateOf(secret);
  if (standing?.currentVersion !== undefined) return 'kept';
  throw new Error(`secret ${secret.name} was initialized earlier but has no current version: restore one manually`);
}

/** Generates a new value for a secret. @throws Error if a secret that it depends on is empty. */
export async function makeValue(
  { kind, shortName, identity }: DeclaredSecret,
  {
    store,
    environment,
    now,
    secrets,
  }: Pick<FillParts, 'store' | 'environment' | 'now'> & { readonly secrets: readonly DeclaredSecret[] },
): Promise<unknown> {
  const authority = (name: AuthorityName) => readAuthority(name, { store, secrets });
  const declared = (wanted: SecretKind): DeclaredSecret => {
    const found = secrets.find((secret) => secret.kind === wanted);
    if (found === undefined) throw new Error(`${wanted}: the environment declares no such secret`);
    return found;
  };
  switch (kind) {
    case 'key-set':
      return createKeySet(now());
    case 'sealing-keyring':
      return createKeyring();
    case 'pair':
      return createPairSecrets(shortName);
    case 'token-signing':
      return createSigningSecret();
    case 'loadtest-key':
      return { x: createPrivateHalf() };
    case 'loadtest-public-key':
      return createAssertionKey((await store.read(declared('loadtest-key'), privateKeySchema)).x).publicKey;
    case 'log-authority':
      return createLogAuthority(environment, now());
    case 'log-certificate': {
      const [domainName] = identity?.domainNames ?? [];
      if (domainName === undefined) throw new TypeError(`${shortName} has no identity`);
      const logs = await store.read(declared('log-authority'), authoritySchema);
      return { ...(await createLogCertificate(logs, domainName, now())), authority: trustedPem(logs) };
    }
    case 'ring-authority':
      return createAuthority(`picl-idp ${environment} ring ${shortName}`, now());
    case 'ring-role': {
      return {
        username: shortName,
        password: randomBytes(PASSWORD_BYTES).toString('hex'),
        authorityPem: trustedPem(await authority('clients')),
      };
    }
    case 'ring-node': {
      if (identity === undefined) throw new TypeError(`Cassandra node ${shortName} has no identity`);
      const [nodes, clients] = await Promise.all([authority('nodes'), authority('clients')]);
      return {
        internode: await createNodeCertificate(nodes, identity, now()),
        clients: await createNodeCertificate(clients, identity, now()),
        nodesAuthorityPem: trustedPem(nodes),
        clientsAuthorityPem: trustedPem(clients),
      };
    }
  }
}

/** Reads the CA back from the store, because a concurrent run may have stored its own CA first. */
function readAuthority(
  name: AuthorityName,
  { store, secrets }: { store: SecretStore; secrets: readonly DeclaredSecret[] },
): Promise<Authority> {
  const secret = secrets.find(({ kind, shortName }) => kind === 'ring-authority' && shortName === name);
  if (secret === undefined) throw new Error(`ring-authority/${name}: the environment declares no such secret`);
  return store.read(secret, authoritySchema);
}

interface WaitParts {
  readonly store: SecretStore;
  readonly sleep: (milliseconds: number) => Promise<void>;
  readonly now: () => number;
  /** The overall timeout. */
  readonly waitMsMax: number;
  readonly onProgress: (progress: { readonly inSync: number; readonly of: number }) => void;
}

export interface ReplicatedSecret {
  readonly secret: DeclaredSecret;
  readonly replicas: readonly ReplicaState[];
}

const POLL_MS = 2000;

/** Waits until every replica is in sync or the timeout passes. Retries a failed replication once. */
export async function waitForReplicas(
  secrets: readonly DeclaredSecret[],
  { store, sleep, now, waitMsMax, onProgress }: WaitParts,
): Promise<readonly ReplicatedSecret[]> {
  const until = now() + waitMsMax;
  const asked = new Set<string>();
  for (;;) {
    const replicated: ReplicatedSecret[] = [];
    for (const secret of secrets) replicated.push({ secret, replicas: await store.replicasOf(secret) });
    const all = replicated.flatMap(({ secret, replicas }) => replicas.map((replica) => ({ secret, replica })));
    const failed = all.filter(({ replica }) => replica.state === 'failed');
    const toAsk = failed.filter(({ secret, replica }) => !asked.has(`${secret.name} ${replica.region}`));
    const inSync = all.filter(({ replica }) => replica.state === 'in-sync').length;
    onProgress({ inSync, of: all.length });
    const settled = inSync + failed.length - toAsk.length === all.length;
    if (settled || now() >= until) return replicated;
    for (const { secret, replica } of toAsk) {
      asked.add(`${secret.name} ${replica.region}`);
      await store.replicateAgain(secret, replica.region);
    }
    await sleep(POLL_MS);
  }
}
