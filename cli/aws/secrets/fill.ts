/** Generates the initial values of secrets for `picl-idp keys init`. Never replaces a key or password. */

import { randomBytes } from 'node:crypto';
import { createLogCa, createLogCertificate } from '../../../app/cli/keys/log-certificates.ts';
import {
  createSigningSecret,
  nodeCopyOf,
  signingSecretSchema,
} from '../../../app/domain/assignments/signing-secret.ts';
import {
  createAssertionKey,
  generateDsaPrivateKeyHex,
  privateKeySchema,
} from '../../../app/domain/browserid/assertion-maker.ts';
import { createCa, createNodeCertificate } from '../../../app/platform/certificates/certificates.ts';
import { createPairSecrets } from '../../../app/platform/settings/secrets.ts';
import { createKeyring } from '../../../app/services/dbwriter/keyring.ts';
import { createKeySet } from '../../../app/services/keysigner/key-set.ts';
import { mysqlLoginSchema } from '../../../app/storage/mysql/login.ts';
import type { SecretKind } from '../../../lib/model/secret-declarations.ts';
import { type CaSecret, caSecretSchema, trustedPem } from './ca-secret.ts';
import { type DeclaredSecret, secretOfKind } from './declared-secrets.ts';
import { createAuroraLogin, withRdsRoots } from './mysql-login.ts';
import { reconcileNodeSecrets, withDeclaredNodes } from './node-secrets.ts';
import type { SecretState, SecretStore } from './secret-store.ts';

/**
 * `made`: a value was created. `kept`: the secret already had a value. `would-make`: a dry run found the secret
 * empty. `updated` and `would-update`: the value lacked something that Sync storage needs.
 */
type FilledState = 'made' | 'kept' | 'would-make' | 'updated' | 'would-update';

export interface FilledSecret {
  readonly secret: DeclaredSecret;
  readonly state: FilledState;
}

interface FillOptions {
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
const CREATION_ORDER: readonly SecretKind[] = [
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
  'mysql-role',
  'sync-mysql-role',
  'sync-node',
  'probe',
];
const PASSWORD_BYTES = 32;

type CaName = 'nodes' | 'clients';

/**
 * Generates a value for each empty secret. Safe to interrupt and rerun; concurrent runs store each value once.
 * @throws SecretsMissing before any write if a secret does not exist.
 */
export async function fillSecrets(
  secrets: readonly DeclaredSecret[],
  options: FillOptions,
): Promise<readonly FilledSecret[]> {
  const secretStates = await readSecretStates(secrets, options.store);
  const ordered = [...secretStates].sort(
    ([left], [right]) => CREATION_ORDER.indexOf(left.kind) - CREATION_ORDER.indexOf(right.kind),
  );
  // Updates come first, because a deploy runs this again only while some secret is empty.
  const updated = await updateForSync(secretStates, options);
  const updatedState = options.dryRun ? 'would-update' : 'updated';
  const filled: FilledSecret[] = [];
  for (const [secret, secretState] of ordered) {
    const state = updated.includes(secret) ? updatedState : await fill(secret, secretState, { ...options, secrets });
    filled.push({ secret, state });
    options.onFilled({ secret, state });
  }
  return filled;
}

/** Adds the secrets of new nodes, and the RDS roots of new regions, to which Sync storage may later move. */
async function updateForSync(
  secretStates: ReadonlyMap<DeclaredSecret, SecretState>,
  { store, dryRun }: FillOptions,
): Promise<readonly DeclaredSecret[]> {
  const updated = [...(await reconcileNodeSecrets([...secretStates.keys()], store, { dryRun }))];
  for (const [secret, { currentVersion }] of secretStates) {
    if (secret.kind !== 'sync-mysql-role' || currentVersion === undefined) continue;
    const login = await store.read(secret, mysqlLoginSchema);
    const completed = await withRdsRoots(secret, login);
    if (completed === login) continue;
    if (!dryRun) await store.replaceVersion(secret, currentVersion, completed);
    updated.push(secret);
  }
  return updated;
}

async function readSecretStates(
  secrets: readonly DeclaredSecret[],
  store: SecretStore,
): Promise<ReadonlyMap<DeclaredSecret, SecretState>> {
  const secretStates = new Map<DeclaredSecret, SecretState>();
  const missing: DeclaredSecret[] = [];
  for (const secret of secrets) {
    const secretState = await store.stateOf(secret);
    if (secretState === undefined) missing.push(secret);
    else secretStates.set(secret, secretState);
  }
  if (missing.length === 0) return secretStates;
  const stackNames = [...new Set(missing.map(({ stackName }) => stackName))];
  const names = missing.map(({ name, region }) => `${name} in ${region}`);
  throw new SecretsMissing(
    `secrets not found: ${names.join(', ')}; deploy them first: npx cdk deploy ${stackNames.join(' ')}`,
  );
}

async function fill(
  secret: DeclaredSecret,
  { arn, currentVersion }: SecretState,
  options: FillOptions & { readonly secrets: readonly DeclaredSecret[] },
): Promise<FilledState> {
  if (currentVersion !== undefined) return 'kept';
  if (options.dryRun) return 'would-make';
  const value = await generateSecretValue(secret, options);
  // Check again, because an operator may have stored a value in the meantime.
  if ((await options.store.stateOf(secret))?.currentVersion !== undefined) return 'kept';
  const putResult = await options.store.putFirst(secret, arn, value);
  if (putResult === 'made') return 'made';
  const secretState = await options.store.stateOf(secret);
  if (secretState?.currentVersion !== undefined) return 'kept';
  throw new Error(`secret ${secret.name} was initialized earlier but has no current version: restore one manually`);
}

/** Generates a new value for a secret. @throws Error if a secret that it depends on is empty. */
export async function generateSecretValue(
  declared: DeclaredSecret,
  {
    store,
    environment,
    now,
    secrets,
  }: Pick<FillOptions, 'store' | 'environment' | 'now'> & { readonly secrets: readonly DeclaredSecret[] },
): Promise<unknown> {
  const { kind, shortName, identity, nodeUrl = '' } = declared;
  const readCassandraCa = (name: CaName) => readCa(name, { store, secrets });
  const requireSecret = (wantedKind: SecretKind) => secretOfKind(secrets, wantedKind);
  switch (kind) {
    case 'key-set':
      return createKeySet(now());
    case 'sealing-keyring':
      return createKeyring();
    case 'pair':
      return createPairSecrets(shortName);
    case 'token-signing':
      return withDeclaredNodes(createSigningSecret(), secrets);
    case 'sync-node':
      return nodeCopyOf(await store.read(requireSecret('token-signing'), signingSecretSchema), nodeUrl);
    case 'probe':
      return { password: randomBytes(PASSWORD_BYTES).toString('hex') };
    case 'loadtest-key':
      return { x: generateDsaPrivateKeyHex() };
    case 'loadtest-public-key':
      return createAssertionKey((await store.read(requireSecret('loadtest-key'), privateKeySchema)).x).publicKey;
    case 'log-authority':
      return createLogCa(environment, now());
    case 'log-certificate': {
      const [domainName] = identity?.domainNames ?? [];
      if (domainName === undefined) throw new TypeError(`${shortName} has no identity`);
      const logCa = await store.read(requireSecret('log-authority'), caSecretSchema);
      return { ...(await createLogCertificate(logCa, domainName, now())), authority: trustedPem(logCa) };
    }
    case 'ring-authority':
      return createCa(`picl-idp ${environment} ring ${shortName}`, now());
    case 'mysql-role':
    case 'sync-mysql-role':
      return createAuroraLogin(declared);
    case 'ring-role': {
      return {
        username: shortName,
        password: randomBytes(PASSWORD_BYTES).toString('hex'),
        authorityPem: trustedPem(await readCassandraCa('clients')),
      };
    }
    case 'ring-node': {
      if (identity === undefined) throw new TypeError(`Cassandra node ${shortName} has no identity`);
      const [internodeCa, clientCa] = await Promise.all([readCassandraCa('nodes'), readCassandraCa('clients')]);
      return {
        internode: await createNodeCertificate(internodeCa, identity, now()),
        clients: await createNodeCertificate(clientCa, identity, now()),
        nodesAuthorityPem: trustedPem(internodeCa),
        clientsAuthorityPem: trustedPem(clientCa),
      };
    }
  }
}

/** Reads the CA back from the store, because a concurrent run may have stored its own CA first. */
function readCa(
  name: CaName,
  { store, secrets }: { store: SecretStore; secrets: readonly DeclaredSecret[] },
): Promise<CaSecret> {
  const secret = secrets.find(({ kind, shortName }) => kind === 'ring-authority' && shortName === name);
  if (secret === undefined) throw new Error(`ring-authority/${name}: the environment declares no such secret`);
  return store.read(secret, caSecretSchema);
}
