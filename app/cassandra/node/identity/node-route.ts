/** What `cassandra-node identity` leaves in /run for others: the node's route for its own programs, and an exclusion for systemd-networkd. */

import { chmod, mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import * as z from 'zod';

/** In the runtime directory of the identity unit. */
export const ROUTE_FILE = '/run/picl-idp-ring-identity/route.json';
/** networkd applies the first file that matches a link, and the names of netplan's files start with `10-`. */
const NETWORKD_FILE = '/run/systemd/network/00-picl-idp-cassandra.network';

const nodeRouteSchema = z
  .object({
    /** Of the attached interface, whose name can change. */
    macAddress: z.string(),
    address: z.string(),
    subnet: z.string(),
    gateway: z.string(),
    storagePort: z.number(),
  })
  .readonly();
export type NodeRoute = z.infer<typeof nodeRouteSchema>;

export async function writeNodeRoute(route: NodeRoute): Promise<void> {
  await writePublicFile(ROUTE_FILE, JSON.stringify(route));
}

/** @returns undefined where `cassandra-node identity` has not run, that is, on a host without an attached interface. */
export async function readNodeRoute(): Promise<NodeRoute | undefined> {
  try {
    return nodeRouteSchema.parse(JSON.parse(await readFile(ROUTE_FILE, 'utf8')));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * Keeps systemd-networkd away from the interface. When networkd configures a link it removes foreign addresses, and the kernel then drops
 * their routes. No reload is needed: the reload that would apply another file to the link loads this one too.
 */
export async function excludeFromNetworkd(macAddress: string): Promise<void> {
  await writePublicFile(NETWORKD_FILE, `[Match]\nMACAddress=${macAddress}\n\n[Link]\nUnmanaged=yes\n`);
}

/** Replaces a file atomically. Its readers are not root, and the unit's umask would lock them out. */
async function writePublicFile(file: string, text: string): Promise<void> {
  const temporary = `${file}.tmp`;
  await mkdir(dirname(file), { recursive: true });
  await writeFile(temporary, text);
  await chmod(temporary, 0o644);
  await rename(temporary, file);
}
