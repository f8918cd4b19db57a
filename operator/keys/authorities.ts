/**
 * Rotates the Cassandra and log-shipping CAs in three steps: `prepare` adds trust in the next CA, `promote` issues
 * certificates from it, and `retire` removes trust in the previous CA. Progress is derived from the secrets, so any
 * operator can resume an interrupted step.
 */

import { X509Certificate } from 'node:crypto';
import type * as z from 'zod';
import { nodeSecretSchema } from '../../app/cassandra-node/configuration/node-secret.ts';
import type { UsedCertificates } from '../../app/cassandra-node/health/certificates.ts';
import { ClusterRefused } from '../../app/operator/cluster/gate.ts';
import { ringLoginSchema } from '../../app/operator/cluster/logins.ts';
import { createLogAuthority } from '../../app/operator/keys/log-certificates.ts';
import { createAuthority } from '../../app/operator/keys/ring-certificates.ts';
import { logCertificateSchema } from '../../app/platform/log-certificate.ts';
import { type Authority, authoritySchema, isAuthority, trustedPem } from './authority.ts';
import { hasCertificates } from './certificates.ts';
import type { DeclaredSecret } from './declared-secrets.ts';
import { makeValue } from './fill.ts';
import type { SecretStore } from './secret-store.ts';

export interface AuthoritiesParts {
  readonly secrets: readonly DeclaredSecret[];
  readonly store: SecretStore;
  /** Used in the CAs' common names. */
  readonly environment: string;
  readonly now: () => number;
  /**
   * Returns the certificates that a Cassandra node has loaded, or undefined if it is not in the cluster.
   * @throws Error if the node does not respond.
   */
  readonly usedBy: (ringNode: string) => Promise<UsedCertificates | undefined>;
  /**
   * Returns an error message if a password rotation is unfinished. Cassandra may then use a password that exists only
   * in a secret's previous version, which another write would displace.
   */
  readonly pendingPasswords: () => Promise<string | undefined>;
  /** Lists a role's instances launched before the given time. Instances read the role's secret at startup. */
  readonly startedBefore: (role: string, moment: number) => Promise<readonly string[]>;
  /** Called for each secret that was written. */
  readonly onWritten: (secret: DeclaredSecret, what: string) => void;
}

/** Log routers reload their certificate within hours, and log agents within a day. */
const LOGS_MS = 25 * 3_600_000;
const HOUR_MS = 3_600_000;

/** Reads all CA secrets: Cassandra's `nodes` and `clients`, and `log-authority`. */
export async function readAuthorities({
  secrets,
  store,
}: Pick<AuthoritiesParts, 'secrets' | 'store'>): Promise<ReadonlyMap<DeclaredSecret, Authority>> {
  const authorities = new Map<DeclaredSecret, Authority>();
  for (const secret of secrets.filter(isAuthority)) authorities.set(secret, await store.read(secret, authoritySchema));
  return authorities;
}

/** Creates the next CAs and adds them to every trust bundle. */
export async function prepareAuthorities(parts: AuthoritiesParts): Promise<void> {
  const { store, environment, now, onWritten } = parts;
  const authorities = await readAuthorities(parts);
  refuseUnless(
    [...authorities.values()].every(({ previousPem }) => previousPem === undefined),
    'the previous CAs are still trusted: run `keys authorities retire` first',
  );
  await refusePendingPasswords(parts);
  for (const [secret, authority] of authorities) {
    if (authority.next !== undefined) continue;
    const next =
      secret.kind === 'log-authority'
        ? await createLogAuthority(environment, now())
        : await createAuthority(`picl-idp ${environment} ring ${secret.shortName}`, now());
    await store.replace(secret, { ...authority, next });
    onWritten(secret, 'created the next CA');
  }
  await giveTrust(parts);
}

/** Makes the next CAs current and reissues all certificates from them. */
export async function promoteAuthorities(parts: AuthoritiesParts): Promise<void> {
  const { secrets, store, environment, now, onWritten } = parts;
  const authorities = await readAuthorities(parts);
  refuseUnless(
    [...authorities.values()].every(({ next, previousPem }) => (next ?? previousPem) !== undefined),
    'there is no next CA: run `keys authorities prepare` first',
  );
  if ([...authorities.values()].some(({ next }) => next !== undefined)) await refuseUntilTrusted(parts);
  for (const [secret, authority] of authorities) {
    if (authority.next === undefined) continue;
    await store.replace(secret, { ...authority.next, previousPem: authority.certificatePem });
    onWritten(secret, 'promoted the next CA');
  }
  for (const secret of secrets.filter(hasCertificates)) {
    if (await isOfNewest(secret, parts)) continue;
    await store.replace(secret, await makeValue(secret, { store, environment, now, secrets }));
    onWritten(secret, 'issued certificates from the new CA');
  }
}

/** Removes the previous CAs from every secret. */
export async function retireAuthorities(parts: AuthoritiesParts): Promise<void> {
  const { store, onWritten } = parts;
  const authorities = await readAuthorities(parts);
  refuseUnless(
    [...authorities.values()].every(({ next }) => next === undefined),
    'the next CA has not been promoted: run `keys authorities promote` first',
  );
  await refusePendingPasswords(parts);
  if ([...authorities.values()].some(({ previousPem }) => previousPem !== undefined)) await refuseUntilReplaced(parts);
  for (const [secret, { previousPem, ...authority }] of authorities) {
    if (previousPem === undefined) continue;
    await store.replace(secret, authority);
    onWritten(secret, 'removed the previous CA');
  }
  await giveTrust(parts);
}

/** Throws while any instance may still present a certificate from the previous CA. */
async function refuseUntilReplaced(parts: AuthoritiesParts): Promise<void> {
  for (const secret of parts.secrets.filter(hasCertificates)) {
    const isNew = await isOfNewest(secret, parts);
    refuseUnless(
      isNew,
      `${secret.name} still has a certificate from the previous CA: run \`keys authorities promote\` again`,
    );
  }
  await refuseUntilTakenUp(parts);
  await refuseUntilLogsFollow(parts);
}

/** Updates the trust bundle in each secret and preserves its other fields. */
async function giveTrust(parts: AuthoritiesParts): Promise<void> {
  const trusted = await trustedBy(parts);
  for (const secret of parts.secrets) {
    const change = await trustChange(secret, { store: parts.store, trusted });
    if (change === undefined) continue;
    await parts.store.replace(secret, change);
    parts.onWritten(secret, 'updated the trusted CAs');
  }
}

type Trusted = Readonly<Record<'nodes' | 'clients' | 'log-authority', string>>;

async function trustedBy(parts: Pick<AuthoritiesParts, 'secrets' | 'store'>): Promise<Trusted> {
  const entries = [...(await readAuthorities(parts))].map(([{ shortName }, one]) => [shortName, trustedPem(one)]);
  return Object.fromEntries(entries) as Trusted;
}

/** @returns the secret's value with an updated trust bundle, or undefined if no change is needed. */
async function trustChange(
  secret: DeclaredSecret,
  { store, trusted }: { readonly store: SecretStore; readonly trusted: Trusted },
): Promise<object | undefined> {
  const changed = async <Schema extends z.ZodType<object>>(schema: Schema, members: Partial<z.infer<Schema>>) => {
    const value = await store.read(secret, schema);
    const isSame = Object.entries(members).every(([name, text]) => (value as Record<string, unknown>)[name] === text);
    return isSame ? undefined : { ...value, ...members };
  };
  switch (secret.kind) {
    case 'ring-role':
      return changed(ringLoginSchema, { authorityPem: trusted.clients });
    case 'ring-node':
      return changed(nodeSecretSchema, { nodesAuthorityPem: trusted.nodes, clientsAuthorityPem: trusted.clients });
    case 'log-certificate':
      return changed(logCertificateSchema, { authority: trusted['log-authority'] });
    default:
      return undefined;
  }
}

/** Whether the current CAs issued the secret's certificates. */
async function isOfNewest(secret: DeclaredSecret, parts: AuthoritiesParts): Promise<boolean> {
  const authorities = new Map([...(await readAuthorities(parts))].map(([{ shortName }, one]) => [shortName, one]));
  const isSigned = (certificatePem: string, by: string) =>
    new X509Certificate(certificatePem).verify(
      new X509Certificate(authorities.get(by)?.certificatePem ?? '').publicKey,
    );
  if (secret.kind === 'log-certificate')
    return isSigned((await parts.store.read(secret, logCertificateSchema)).certificate, 'log-authority');
  const { internode, clients } = await parts.store.read(secret, nodeSecretSchema);
  return isSigned(internode.certificatePem, 'nodes') && isSigned(clients.certificatePem, 'clients');
}

/** Throws until every TLS peer trusts the next CA. */
async function refuseUntilTrusted(parts: AuthoritiesParts): Promise<void> {
  const { secrets, store, startedBefore } = parts;
  const trusted = await trustedBy(parts);
  for (const secret of secrets) {
    const change = await trustChange(secret, { store, trusted });
    refuseUnless(
      change === undefined,
      `${secret.name} does not trust the next CA: run \`keys authorities prepare\` again`,
    );
  }
  await refuseUntilTakenUp(parts);
  for (const secret of secrets.filter(({ kind }) => kind === 'ring-role')) {
    const machines = await startedBefore(secret.shortName, await store.changedAt(secret));
    refuseUnless(
      machines.length === 0,
      `${machines.join(', ')} (${secret.shortName}) started before the next CA was added to ${secret.name}: run an instance refresh first`,
    );
  }
  await refuseUntilLogsFollow(parts);
}

/** Throws until every Cassandra node has loaded its newest secret. Nodes reload one at a time. */
async function refuseUntilTakenUp({ secrets, store, usedBy }: AuthoritiesParts): Promise<void> {
  const late: string[] = [];
  for (const secret of secrets.filter(({ kind }) => kind === 'ring-node')) {
    const { internode, clients, nodesAuthorityPem } = await store.read(secret, nodeSecretSchema);
    const used = await usedBy(secret.shortName);
    if (used === undefined) continue;
    const isUsed =
      used.internode.own.fingerprint === new X509Certificate(internode.certificatePem).fingerprint256 &&
      used.clients.own.fingerprint === new X509Certificate(clients.certificatePem).fingerprint256 &&
      used.internode.authorities.length === nodesAuthorityPem.split('-----BEGIN').length - 1;
    if (!isUsed) late.push(secret.shortName);
  }
  refuseUnless(
    late.length === 0,
    `the newest secret is not yet loaded on ${late.join(', ')}: this takes up to 30 minutes, so try again later`,
  );
}

async function refusePendingPasswords({ pendingPasswords }: AuthoritiesParts): Promise<void> {
  const pending = await pendingPasswords();
  if (pending !== undefined) throw new ClusterRefused(pending);
}

/** Log agents cannot be queried, so this throws until their reload interval has passed. */
async function refuseUntilLogsFollow({ secrets, store, now }: AuthoritiesParts): Promise<void> {
  for (const secret of secrets.filter(({ kind }) => kind === 'log-certificate')) {
    const waitMs = (await store.changedAt(secret)) + LOGS_MS - now();
    const hours = Math.ceil(waitMs / HOUR_MS);
    refuseUnless(waitMs <= 0, `instances take up to a day to reload ${secret.name}: try again in ${hours} h`);
  }
}

function refuseUnless(isSo: boolean, reason: string): void {
  if (!isSo) throw new ClusterRefused(reason);
}
