/**
 * A file-backed `SecretStore`. The `keys` commands use it instead of Secrets Manager for a Cassandra cluster given by
 * `--ring FILE`.
 */

import { createHash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeSecretFile } from '../../app/platform/settings/secret-file.ts';
import { previousSecretFile, readJsonSecret, readPreviousJsonSecret } from '../../app/platform/settings/secrets.ts';
import type { DeclaredSecret } from '../aws/secrets/declared-secrets.ts';
import type { SecretStore } from '../aws/secrets/secret-store.ts';

/** @param name for example `ring-role/dbwriter`. */
export function secretFile(folder: string, name: string): string {
  return join(folder, `${name}.json`);
}

/** Not safe for concurrent writers. @param folder contains one subdirectory per kind of secret. */
export function openFileStore(folder: string): SecretStore {
  const fileOf = ({ name }: DeclaredSecret) => secretFile(folder, name);
  const readText = (secret: DeclaredSecret) => readFile(fileOf(secret), 'utf8');
  // The hash of the file's content serves as the version id.
  const readVersion = async (secret: DeclaredSecret) => {
    const text = await readText(secret).catch(() => undefined);
    return text === undefined ? undefined : createHash('sha256').update(text).digest('hex');
  };
  const replace = async (secret: DeclaredSecret, value: unknown) => {
    const file = fileOf(secret);
    // Save the previous value first, so that a client whose new value is rejected can fall back to it.
    await writeSecretFile(previousSecretFile(file), await readText(secret), { replace: true });
    await writeSecretFile(file, JSON.stringify(value), { replace: true });
  };
  return {
    stateOf: async (secret) => ({ arn: secret.name, currentVersion: await readVersion(secret) }),
    putFirst: async (secret, _arn, value) => {
      await writeSecretFile(fileOf(secret), JSON.stringify(value), { replace: false });
      return 'made';
    },
    replace,
    // Returns `made` if the value was stored, or `there` if another write came first.
    replaceVersion: async (secret, version, value) => {
      if ((await readVersion(secret)) !== version) return 'there';
      await replace(secret, value);
      return 'made';
    },
    read: (secret, schema) => readJsonSecret(`file:${fileOf(secret)}`, schema),
    readPrevious: (secret, schema) => readPreviousJsonSecret(`file:${fileOf(secret)}`, schema),
    changedAt: async (secret) => (await stat(fileOf(secret))).mtimeMs,
    replicasOf: async () => [],
    retryReplication: async () => undefined,
    close: () => undefined,
  };
}
