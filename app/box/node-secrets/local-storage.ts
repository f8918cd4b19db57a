/**
 * Records where the built-in storage service of a box (the single-host deployment) listens, so that purges and secret
 * rotations need no route to its public URL. It is not part of `operators.json`, where older releases reject new fields.
 */

import { rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import * as z from 'zod';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';

export const LOCAL_STORAGE_FILE = 'local-storage.json';

export const localStorageSchema = z.object({
  /** The public URL, which requests are signed for. */
  node: z.string(),
  /** Where to send them. */
  origin: z.url(),
  /** PEM file of the CA, if the origin is https. */
  authorityFile: z.string().optional(),
});
export type LocalStorage = z.infer<typeof localStorageSchema>;

/** @param storage undefined if the box does not run the service */
export async function writeLocalStorage(dataFolder: string, storage: LocalStorage | undefined): Promise<void> {
  const file = resolve(dataFolder, LOCAL_STORAGE_FILE);
  if (storage === undefined) await rm(file, { force: true });
  else await writeSecretFile(file, JSON.stringify(storage), { replace: true });
}

/** @returns undefined if there is no usable record, in which case requests go to the public URL */
export function readLocalStorage(dataFolder: string): Promise<LocalStorage | undefined> {
  return readJsonSecret(`file:${resolve(dataFolder, LOCAL_STORAGE_FILE)}`, localStorageSchema).catch(() => undefined);
}
