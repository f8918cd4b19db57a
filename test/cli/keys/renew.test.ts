/** Tests certificate renewal and password rotation, which must never lose the password that Cassandra uses. */

import { X509Certificate } from 'node:crypto';
import { beforeEach, expect, test } from '@jest/globals';
import { LoginRefused } from '../../../app/cassandra/admin/connect-error.ts';
import type { CqlSession, OpenCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import {
  type CassandraRole,
  cassandraLoginSchema,
  loginFromSecretVersions,
} from '../../../app/cassandra/admin/logins.ts';
import { nodeSecretSchema } from '../../../app/cassandra/node/configuration/node-secret.ts';
import { createNodeCertificate } from '../../../app/platform/certificates/certificates.ts';
import { DAY_MS } from '../../../app/platform/durations.ts';
import { caSecretSchema } from '../../../cli/aws/secrets/ca-secret.ts';
import type { DeclaredSecret } from '../../../cli/aws/secrets/declared-secrets.ts';
import type { SecretStore } from '../../../cli/aws/secrets/secret-store.ts';
import { openFileStore } from '../../../cli/keys/file-store.ts';
import { renewPasswords } from '../../../cli/keys/passwords.ts';
import { renewSecrets } from '../../../cli/keys/renew.ts';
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
});

const named = (name: string): DeclaredSecret => {
  const found = secrets.find((secret) => secret.name === name);
  if (found === undefined) throw new RangeError(name);
  return found;
};

/** Replaces a node's client-facing certificate with one issued `days` ago. */
async function age(name: string, days: number): Promise<void> {
  const authority = await store.read(named('ring-authority/clients'), caSecretSchema);
  const identity = { address: '198.18.1.1', domainNames: ['ring-1.ring.test'] } as const;
  const clients = await createNodeCertificate(authority, identity, Date.now() - days * DAY_MS);
  await store.replace(named(name), { ...(await store.read(named(name), nodeSecretSchema)), clients });
}

async function renew({ all = false, dryRun = false } = {}): Promise<Record<string, string>> {
  const parts = { store, environment: 'test', now: Date.now, onRenewed: () => undefined };
  const found = await renewSecrets(secrets, { ...parts, all, dryRun });
  return Object.fromEntries(found.map(({ secret, state }) => [secret.shortName, state]));
}

test('renews all certificates from the current CA if one expires within 180 days', async () => {
  await age('ring-node/ring-2', 540);
  expect(await renew()).toEqual({ 'ring-1': 'kept', 'ring-2': 'kept' });
  await age('ring-node/ring-1', 560);
  const before = await store.read(named('ring-node/ring-1'), nodeSecretSchema);
  expect(await renew({ dryRun: true })).toEqual({ 'ring-1': 'would-renew', 'ring-2': 'would-renew' });
  expect(await store.read(named('ring-node/ring-1'), nodeSecretSchema)).toEqual(before);
  expect(await renew()).toEqual({ 'ring-1': 'renewed', 'ring-2': 'renewed' });
  const after = await store.read(named('ring-node/ring-1'), nodeSecretSchema);
  expect(after.nodesAuthorityPem).toBe(before.nodesAuthorityPem);
  for (const use of ['internode', 'clients'] as const) {
    const made = new X509Certificate(after[use].certificatePem);
    expect(made.serialNumber).not.toBe(new X509Certificate(before[use].certificatePem).serialNumber);
    expect(made.checkIP('198.18.1.1')).toBe('198.18.1.1');
    expect(made.validToDate.getTime()).toBeGreaterThan(Date.now() + 729 * DAY_MS);
  }
  expect(await renew()).toEqual({ 'ring-1': 'kept', 'ring-2': 'kept' });
});

test('an interrupted --all run skips the certificates that it already issued', async () => {
  await age('ring-node/ring-2', 1);
  expect(await renew({ all: true })).toEqual({ 'ring-1': 'kept', 'ring-2': 'renewed' });
});

/** Returns a function that rotates passwords against a fake cluster with the given role passwords. */
function rotatorFor(known: Map<string, string>) {
  const open: OpenCqlSession = async (_contact, { username, password }) => {
    if (known.get(username) !== password) throw new LoginRefused(`refused ${username}`);
    return { close: async () => undefined } as CqlSession;
  };
  const login = async (role: CassandraRole) => {
    const secret = named(`ring-role/${role}`);
    return loginFromSecretVersions(
      await store.read(secret, cassandraLoginSchema),
      await store.readPrevious(secret, cassandraLoginSchema),
    );
  };
  const target = { cliArguments: 'prod', login, contact: { host: 'ring', port: 9042, certificateName: undefined } };
  return async ({ dryRun = false } = {}) => {
    const found = await renewPasswords(secrets, { store, target, open, dryRun, onRenewed: () => undefined });
    return Object.fromEntries(found.map(({ secret, state }) => [secret.shortName, state]));
  };
}

const passwordOf = async (role: string) =>
  (await store.read(named(`ring-role/${role}`), cassandraLoginSchema)).password;
const ROLES = ['operator', 'dbwriter', 'webhead', 'tokenserver'];
const each = (state: string) => Object.fromEntries(ROLES.map((role) => [role, state]));
const knownNow = async () =>
  new Map(await Promise.all(ROLES.map(async (role) => [role, await passwordOf(role)] as const)));

test('skips a role until its newest password is applied, so that the active password is not lost', async () => {
  const known = await knownNow();
  const renewPasswordsOf = rotatorFor(known);
  expect(await renewPasswordsOf({ dryRun: true })).toEqual(each('would-renew'));
  expect(await knownNow()).toEqual(known);
  expect(await renewPasswordsOf()).toEqual(each('renewed'));
  expect(await passwordOf('webhead')).not.toBe(known.get('webhead'));
  known.set('webhead', await passwordOf('webhead'));
  expect(await renewPasswordsOf()).toEqual({ ...each('waits'), webhead: 'renewed' });
  const before = await store.readPrevious(named('ring-role/dbwriter'), cassandraLoginSchema);
  expect(before?.password).toBe(known.get('dbwriter'));
});

test('rotates nothing if Cassandra rejects every password of a role', async () => {
  const known = await knownNow();
  const before = new Map(known);
  known.set('tokenserver', 'another');
  await expect(rotatorFor(known)()).rejects.toThrow(
    'Cassandra rejects every password in the secret of role tokenserver: run npx picl-idp cluster init prod',
  );
  expect(await knownNow()).toEqual(before);
});
