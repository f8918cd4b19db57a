/**
 * Isolates a restored Cassandra node from its peers during startup, by replacing its internode TLS truststore.
 * A restored node has stale data, so it starts with `join_ring=false` and should receive no reads. However, Cassandra
 * starts gossiping shortly before announcing that state. Without isolation, peers could mark the node as up during that
 * window and read from it.
 */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type RenderedFile, readConfiguration, readFileIfExists, writeConfiguration } from './files.ts';
import type { JoinMode } from './joining.ts';
import { parsePemCertificates } from './node-secret.ts';
import { PEM_FILES } from './settings.ts';

/** Holds the real internode CA certificates while the node is isolated. */
const SAVED_TRUSTSTORE_FILE = `${PEM_FILES.internodeAuthorities}.withheld`;

/**
 * Returns the configuration files to start with. A restored node must trust no peer, but Cassandra rejects an empty
 * truststore. Its truststore therefore holds only the node's own certificate.
 */
export function isolateIfRestored(
  files: readonly RenderedFile[],
  joinMode: JoinMode | undefined,
): readonly RenderedFile[] {
  if (joinMode !== 'restore-node') return files;
  const [nodeCertificate] = parsePemCertificates(files.find(({ name }) => name === PEM_FILES.internode)?.text ?? '');
  return files.flatMap((file) =>
    file.name === PEM_FILES.internodeAuthorities
      ? [
          { ...file, name: SAVED_TRUSTSTORE_FILE },
          { ...file, text: String(nodeCertificate) },
        ]
      : [file],
  );
}

export async function isIsolated(folder: string): Promise<boolean> {
  return (await readFileIfExists(join(folder, SAVED_TRUSTSTORE_FILE))) !== undefined;
}

/**
 * Restores the real truststore. Does nothing if the node is not isolated.
 * @param reload makes Cassandra reload its certificates.
 */
export async function endIsolation(folder: string, reload: () => Promise<void>): Promise<void> {
  if (!(await isIsolated(folder))) return;
  const text = await readConfiguration(folder, SAVED_TRUSTSTORE_FILE);
  await writeConfiguration(folder, [{ name: PEM_FILES.internodeAuthorities, text }]);
  await reload();
  await rm(join(folder, SAVED_TRUSTSTORE_FILE), { force: true });
}
