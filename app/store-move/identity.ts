/** The secrets and the host name that stored data depends on. The services of both stores must have the same ones. */

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { OPERATORS_FILE, operatorsFileSchema } from '../box/data-folder/operators-file.ts';
import { readAccountsHost } from '../box/external-accounts/external-accounts-files.ts';
import { signingSecretSchema } from '../domain/assignments/signing-secret.ts';
import { readJsonSecret } from '../platform/settings/secrets.ts';
import { countDecryptable } from '../services/dbwriter/decryption-check.ts';
import { decodeKeyring, keyringSecret } from '../services/dbwriter/keyring.ts';
import { keySetSchema } from '../services/keysigner/key-set.ts';
import { type MovableStore, pagesOf } from './ports.ts';

/** `name` is the secret's name in an environment, and `file` in a box. */
export const IDENTITY_SECRETS = [
  { name: 'sealing-keyring', file: 'sealing-keyring.json', schema: keyringSecret },
  { name: 'idp-key-set', file: 'key-set.json', schema: keySetSchema },
  { name: 'token-key-set', file: 'token-key-set.json', schema: keySetSchema },
  { name: 'token-signing', file: 'token-signing.json', schema: signingSecretSchema },
] as const;

export interface Identity {
  /** The box's folder or the environment's name. */
  readonly owner: string;
  /** The host in the names of Sync users. */
  readonly host: string;
  /** Whether that host is an external accounts service. */
  readonly hasExternalAccounts?: boolean;
  readonly secrets: ReadonlyMap<string, unknown>;
  /** The URLs of an environment's own storage nodes. */
  readonly ownNodes?: readonly string[];
}

/** Returns a source's secret as the target must have it: the target's own storage nodes keep their secrets. */
export function secretForTarget(ofSource: unknown, ofTarget: unknown, ownNodes: readonly string[] = []): unknown {
  const [source, target] = [ofSource, ofTarget].map((value) => signingSecretSchema.safeParse(value).data);
  if (source?.nodeSecrets.kind !== 'listed' || target?.nodeSecrets.kind !== 'listed') return ofSource;
  const kept = Object.entries(target.nodeSecrets.nodes).filter(([node]) => ownNodes.includes(node));
  const nodes = { ...source.nodeSecrets.nodes, ...Object.fromEntries(kept) };
  return { ...source, nodeSecrets: { kind: 'listed', nodes } };
}

export async function readBoxIdentity(folder: string): Promise<Identity> {
  const { accountsUrl } = await readJsonSecret(`file:${join(folder, OPERATORS_FILE)}`, operatorsFileSchema).catch(
    (cause: unknown) => {
      throw new Error(`--data: got ${folder}, allowed: the data folder of a box that has run before`, { cause });
    },
  );
  const secrets = new Map<string, unknown>();
  for (const { name, file, schema } of IDENTITY_SECRETS)
    secrets.set(name, await readJsonSecret(`file:${join(folder, 'secrets', file)}`, schema));
  const accountsHost = await readAccountsHost(folder);
  const host = accountsHost ?? new URL(accountsUrl).host;
  return { owner: folder, host, hasExternalAccounts: accountsHost !== undefined, secrets };
}

export function assertSameHost(source: Identity, target: Omit<Identity, 'secrets'>): void {
  if (source.host === target.host) return;
  if (source.hasExternalAccounts === true)
    throw new Error(
      `the users of ${source.owner} have their accounts at ${source.host}, but ${target.owner} serves only its own accounts`,
    );
  throw new Error(
    `the public host of ${target.owner}: got ${target.host}, allowed: ${source.host}, as in ${source.owner}. It is part of each Sync user's name; docs/self-hosting/moving.md shows how to change the URL of a box`,
  );
}

/** @throws Error that names the secrets that differ. */
export function assertSameIdentity(source: Identity, target: Identity): void {
  assertSameHost(source, target);
  const isSame = (ofSource: unknown, ofTarget: unknown) =>
    isDeepStrictEqual(secretForTarget(ofSource, ofTarget, target.ownNodes), ofTarget);
  const different = [...source.secrets]
    .filter(([name, value]) => target.secrets.has(name) && !isSame(value, target.secrets.get(name)))
    .map(([name]) => name);
  if (different.length === 0) return;
  throw new Error(
    `${different.join(', ')} of ${target.owner} must be the same as in ${source.owner}: copy them to ${target.owner}, as docs/operations/store-move.md shows`,
  );
}

/** Catches a database that belongs to other services. Like a box at start, it only warns of damaged accounts in its sample. */
export async function assertKeyringOpens(
  source: MovableStore,
  { owner, secrets }: Identity,
  warn: (text: string) => void,
): Promise<void> {
  const keyring = decodeKeyring(keyringSecret.parse(secrets.get('sealing-keyring')));
  let failed = 0;
  for await (const { records } of pagesOf(source, 'accounts')) {
    const page = countDecryptable(records, keyring);
    failed += page.failed;
    if (!page.isOwnKeyring) continue;
    if (failed > 0)
      warn(
        `the keyring of ${owner} does not decrypt ${failed} of ${failed + page.opened} checked accounts: they are moved, but cannot sign in`,
      );
    return;
  }
  if (failed > 0) throw new Error(`the keyring of ${owner} decrypts none of the accounts in ${source.name}`);
}
