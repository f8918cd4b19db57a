/**
 * Files that `cassandra-node identity` writes to /run when it attaches the node's network interface. One file holds the
 * routing settings for the health check and `keep-routes`. The other makes systemd-networkd ignore the interface.
 */

import { mkdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import * as z from 'zod';
import { writeFileAtomically } from '../../../platform/files/atomic-file.ts';

/** The routing settings, in the runtime directory of the systemd unit that runs `cassandra-node identity`. */
export const ROUTE_FILE = '/run/picl-idp-ring-identity/route.json';
/**
 * The `00-` prefix sorts this file before netplan's `10-` files. networkd applies the first file that matches an
 * interface.
 */
const NETWORKD_FILE = '/run/systemd/network/00-picl-idp-cassandra.network';

const nodeRouteSchema = z
  .object({
    /** Identifies the attached interface, because the interface name can change. */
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

/** @returns undefined on a host without an attached interface, where `cassandra-node identity` has not run. */
export async function readNodeRoute(): Promise<NodeRoute | undefined> {
  try {
    return nodeRouteSchema.parse(JSON.parse(await readFile(ROUTE_FILE, 'utf8')));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * Marks the interface as unmanaged by systemd-networkd. Otherwise networkd would remove the node's IP address, and the
 * kernel would drop its routes. No reload is needed: networkd can only take over the interface after a reload, and that
 * reload also reads this file.
 */
export async function excludeFromNetworkd(macAddress: string): Promise<void> {
  await writePublicFile(NETWORKD_FILE, `[Match]\nMACAddress=${macAddress}\n\n[Link]\nUnmanaged=yes\n`);
}

/**
 * Replaces a file atomically and makes it world-readable. With the systemd unit's umask, non-root processes could not
 * read it.
 */
async function writePublicFile(file: string, text: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await writeFileAtomically(file, text, { setAccess: (handle) => handle.chmod(0o644), isOnlyWriter: true });
}
