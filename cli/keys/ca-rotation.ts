/**
 * Rotates the Cassandra and log-shipping certificate authorities (CAs) for `picl-idp keys authorities`, in three steps:
 * `prepare` adds trust in the next CA, `promote` issues certificates from it, and `retire` removes trust in the
 * previous CA.
 * Progress is derived from the secrets, so any operator can resume an interrupted step. Secret kinds that start with
 * `ring-` belong to Cassandra.
 */

import { X509Certificate } from 'node:crypto';
import type * as z from 'zod';
import { cassandraLoginSchema } from '../../app/cassandra/admin/logins.ts';
import { nodeSecretSchema } from '../../app/cassandra/node/configuration/node-secret.ts';
import type { UsedCertificates } from '../../app/cassandra/node/health/certificates.ts';
import { createLogCa } from '../../app/cli/keys/log-certificates.ts';
import { createCa } from '../../app/platform/certificates/certificates.ts';
import { ClusterRefused } from '../../app/platform/concurrency/wait-for-condition.ts';
import { HOUR_MS } from '../../app/platform/durations.ts';
import { logCertificateSchema } from '../../app/platform/log/log-certificate.ts';
import { type CaSecret, caSecretSchema, isCaSecret, trustedPem } from '../aws/secrets/ca-secret.ts';
import type { DeclaredSecret } from '../aws/secrets/declared-secrets.ts';
import { generateSecretValue } from '../aws/secrets/fill.ts';
import type { SecretStore } from '../aws/secrets/secret-store.ts';
import { hasCertificates } from './certificates.ts';

export interface CaRotationDeps {
  readonly secrets: readonly DeclaredSecret[];
  readonly store: SecretStore;
  /** Used in the CAs' common names. */
  readonly environment: string;
  readonly now: () => number;
  /**
   * Returns the certificates that a Cassandra node has loaded, or undefined if it is not in the cluster.
   * @throws Error if the node does not respond.
   */
  readonly loadedCertificates: (nodeName: string) => Promise<UsedCertificates | undefined>;
  /**
   * Returns an error message if a password rotation is unfinished. A Cassandra role's secret holds both its password
   * and its trusted CAs. During a password rotation, only the secret's previous version may have the password that
   * Cassandra accepts. Updating the CAs would add a version, so clients could no longer fall back to that password.
   */
  readonly pendingPasswords: () => Promise<string | undefined>;
  /** Lists a role's instances launched before the given time. Instances read the role's secret at startup. */
  readonly startedBefore: (role: string, timeMs: number) => Promise<readonly string[]>;
  /** Called for each secret that was written. */
  readonly onWritten: (secret: DeclaredSecret, message: string) => void;
}

/**
 * The time to wait until all log certificates are reloaded. Log routers reload within hours, and log agents within a
 * day.
 */
const LOG_CERTIFICATE_RELOAD_MS = 25 * 3_600_000;

/**
 * Reads all CA secrets: `nodes` (TLS between Cassandra nodes), `clients` (TLS between Cassandra and its clients) and
 * `log-authority` (log shipping).
 */
export async function readCaSecrets({
  secrets,
  store,
}: Pick<CaRotationDeps, 'secrets' | 'store'>): Promise<ReadonlyMap<DeclaredSecret, CaSecret>> {
  const caSecrets = new Map<DeclaredSecret, CaSecret>();
  for (const secret of secrets.filter(isCaSecret)) caSecrets.set(secret, await store.read(secret, caSecretSchema));
  return caSecrets;
}

/** Creates the next CAs and adds them to every trust bundle. */
export async function prepareCas(deps: CaRotationDeps): Promise<void> {
  const { store, environment, now, onWritten } = deps;
  const caSecrets = await readCaSecrets(deps);
  ensure(
    [...caSecrets.values()].every(({ previousPem }) => previousPem === undefined),
    'the previous CAs are still trusted: run `keys authorities retire` first',
  );
  await requireNoPendingPasswords(deps);
  for (const [secret, ca] of caSecrets) {
    if (ca.next !== undefined) continue;
    const next =
      secret.kind === 'log-authority'
        ? await createLogCa(environment, now())
        : await createCa(`picl-idp ${environment} ring ${secret.shortName}`, now());
    await store.replace(secret, { ...ca, next });
    onWritten(secret, 'created the next CA');
  }
  await updateTrustBundles(deps);
}

/** Makes the next CAs current and reissues all certificates from them. */
export async function promoteCas(deps: CaRotationDeps): Promise<void> {
  const { secrets, store, environment, now, onWritten } = deps;
  const caSecrets = await readCaSecrets(deps);
  ensure(
    [...caSecrets.values()].every(({ next, previousPem }) => (next ?? previousPem) !== undefined),
    'there is no next CA: run `keys authorities prepare` first',
  );
  if ([...caSecrets.values()].some(({ next }) => next !== undefined)) await requireNextCaTrusted(deps);
  for (const [secret, ca] of caSecrets) {
    if (ca.next === undefined) continue;
    await store.replace(secret, { ...ca.next, previousPem: ca.certificatePem });
    onWritten(secret, 'promoted the next CA');
  }
  for (const secret of secrets.filter(hasCertificates)) {
    if (await isIssuedByCurrentCa(secret, deps)) continue;
    await store.replace(secret, await generateSecretValue(secret, { store, environment, now, secrets }));
    onWritten(secret, 'issued certificates from the new CA');
  }
}

/** Removes the previous CAs from every secret. */
export async function retireCas(deps: CaRotationDeps): Promise<void> {
  const { store, onWritten } = deps;
  const caSecrets = await readCaSecrets(deps);
  ensure(
    [...caSecrets.values()].every(({ next }) => next === undefined),
    'the next CA has not been promoted: run `keys authorities promote` first',
  );
  await requireNoPendingPasswords(deps);
  if ([...caSecrets.values()].some(({ previousPem }) => previousPem !== undefined))
    await requireCertificatesReplaced(deps);
  for (const [secret, { previousPem, ...ca }] of caSecrets) {
    if (previousPem === undefined) continue;
    await store.replace(secret, ca);
    onWritten(secret, 'removed the previous CA');
  }
  await updateTrustBundles(deps);
}

/** Throws while any instance may still present a certificate from the previous CA. */
async function requireCertificatesReplaced(deps: CaRotationDeps): Promise<void> {
  for (const secret of deps.secrets.filter(hasCertificates)) {
    const isNew = await isIssuedByCurrentCa(secret, deps);
    ensure(
      isNew,
      `${secret.name} still has a certificate from the previous CA: run \`keys authorities promote\` again`,
    );
  }
  await requireNodesReloaded(deps);
  await requireLogAgentsReloaded(deps);
}

/** Updates the trust bundle in each secret and preserves its other fields. */
async function updateTrustBundles(deps: CaRotationDeps): Promise<void> {
  const trustBundles = await readTrustBundles(deps);
  for (const secret of deps.secrets) {
    const updatedValue = await withUpdatedTrust(secret, { store: deps.store, trusted: trustBundles });
    if (updatedValue === undefined) continue;
    await deps.store.replace(secret, updatedValue);
    deps.onWritten(secret, 'updated the trusted CAs');
  }
}

type TrustBundles = Readonly<Record<'nodes' | 'clients' | 'log-authority', string>>;

async function readTrustBundles(deps: Pick<CaRotationDeps, 'secrets' | 'store'>): Promise<TrustBundles> {
  const entries = [...(await readCaSecrets(deps))].map(([{ shortName }, ca]) => [shortName, trustedPem(ca)]);
  return Object.fromEntries(entries) as TrustBundles;
}

/** @returns the secret's value with an updated trust bundle, or undefined if no change is needed. */
async function withUpdatedTrust(
  secret: DeclaredSecret,
  { store, trusted: trustBundles }: { readonly store: SecretStore; readonly trusted: TrustBundles },
): Promise<object | undefined> {
  const mergeIfDifferent = async <Schema extends z.ZodType<object>>(
    schema: Schema,
    fields: Partial<z.infer<Schema>>,
  ) => {
    const value = await store.read(secret, schema);
    const isSame = Object.entries(fields).every(([name, text]) => (value as Record<string, unknown>)[name] === text);
    return isSame ? undefined : { ...value, ...fields };
  };
  switch (secret.kind) {
    case 'ring-role':
      return mergeIfDifferent(cassandraLoginSchema, { authorityPem: trustBundles.clients });
    case 'ring-node':
      return mergeIfDifferent(nodeSecretSchema, {
        nodesAuthorityPem: trustBundles.nodes,
        clientsAuthorityPem: trustBundles.clients,
      });
    case 'log-certificate':
      return mergeIfDifferent(logCertificateSchema, { authority: trustBundles['log-authority'] });
    default:
      return undefined;
  }
}

/** Whether the current CAs issued the secret's certificates. */
async function isIssuedByCurrentCa(secret: DeclaredSecret, deps: CaRotationDeps): Promise<boolean> {
  const caSecrets = new Map([...(await readCaSecrets(deps))].map(([{ shortName }, ca]) => [shortName, ca]));
  const isSigned = (certificatePem: string, caName: string) =>
    new X509Certificate(certificatePem).verify(
      new X509Certificate(caSecrets.get(caName)?.certificatePem ?? '').publicKey,
    );
  if (secret.kind === 'log-certificate')
    return isSigned((await deps.store.read(secret, logCertificateSchema)).certificate, 'log-authority');
  const { internode, clients } = await deps.store.read(secret, nodeSecretSchema);
  return isSigned(internode.certificatePem, 'nodes') && isSigned(clients.certificatePem, 'clients');
}

/** Throws until every TLS peer trusts the next CA. */
async function requireNextCaTrusted(deps: CaRotationDeps): Promise<void> {
  const { secrets, store, startedBefore } = deps;
  const trustBundles = await readTrustBundles(deps);
  for (const secret of secrets) {
    const updatedValue = await withUpdatedTrust(secret, { store, trusted: trustBundles });
    ensure(
      updatedValue === undefined,
      `${secret.name} does not trust the next CA: run \`keys authorities prepare\` again`,
    );
  }
  await requireNodesReloaded(deps);
  for (const secret of secrets.filter(({ kind }) => kind === 'ring-role')) {
    const instances = await startedBefore(secret.shortName, await store.changedAt(secret));
    ensure(
      instances.length === 0,
      `${instances.join(', ')} (${secret.shortName}) started before the next CA was added to ${secret.name}: run an instance refresh first`,
    );
  }
  await requireLogAgentsReloaded(deps);
}

/** Throws until every Cassandra node has loaded its newest secret. Nodes reload one at a time. */
async function requireNodesReloaded({ secrets, store, loadedCertificates }: CaRotationDeps): Promise<void> {
  const staleNodes: string[] = [];
  for (const secret of secrets.filter(({ kind }) => kind === 'ring-node')) {
    const { internode, clients, nodesAuthorityPem } = await store.read(secret, nodeSecretSchema);
    const loaded = await loadedCertificates(secret.shortName);
    if (loaded === undefined) continue;
    const isUpToDate =
      loaded.internode.own.fingerprint === new X509Certificate(internode.certificatePem).fingerprint256 &&
      loaded.clients.own.fingerprint === new X509Certificate(clients.certificatePem).fingerprint256 &&
      loaded.internode.authorities.length === nodesAuthorityPem.split('-----BEGIN').length - 1;
    if (!isUpToDate) staleNodes.push(secret.shortName);
  }
  ensure(
    staleNodes.length === 0,
    `the newest secret is not yet loaded on ${staleNodes.join(', ')}: this takes up to 30 minutes, so try again later`,
  );
}

async function requireNoPendingPasswords({ pendingPasswords }: CaRotationDeps): Promise<void> {
  const pending = await pendingPasswords();
  if (pending !== undefined) throw new ClusterRefused(pending);
}

/** Log agents cannot be queried, so this throws until their reload interval has passed. */
async function requireLogAgentsReloaded({ secrets, store, now }: CaRotationDeps): Promise<void> {
  for (const secret of secrets.filter(({ kind }) => kind === 'log-certificate')) {
    const waitMs = (await store.changedAt(secret)) + LOG_CERTIFICATE_RELOAD_MS - now();
    const hours = Math.ceil(waitMs / HOUR_MS);
    ensure(waitMs <= 0, `instances take up to a day to reload ${secret.name}: try again in ${hours} h`);
  }
}

function ensure(condition: boolean, reason: string): void {
  if (!condition) throw new ClusterRefused(reason);
}
