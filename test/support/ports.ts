/** Chooses the ports of a box whose URL must be known before it starts, or must survive a restart. */

import { findPorts } from '../../app/box/network/ports.ts';

/**
 * Returns the main port, and the options that set it and the two ports that would follow from it. With `--port` alone,
 * the boxes of concurrent tests would compete for the default storage port.
 */
export async function fixedPorts(): Promise<{ port: number; options: readonly string[] }> {
  const ports = await findPorts({ '--port': 0, '--token-port': 0, '--storage-port': 0 });
  return { port: ports['--port'], options: Object.entries(ports).flat().map(String) };
}
