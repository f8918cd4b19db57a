/**
 * A node command that makes Cassandra gossip to one more address.
 *
 * A node that replaces itself announces that it is hibernating, and learns about its peers only when they gossip to it.
 * They gossip to a hibernating node only if it is a seed. Any other node can therefore fail at every start with "Unable
 * to contact any seeds" (CASSANDRA-19580).
 */

import * as z from 'zod';
import { nodeCommand, requireFolders } from '../commands/node-command.ts';
import { readConfiguration, writeConfiguration } from '../configuration/files.ts';
import { jmxExec } from '../management/client.ts';

const SETTINGS_FILE = 'cassandra.yaml';
const seedsSchema = z.array(z.string());
const reloadSeeds = jmxExec(
  'org.apache.cassandra.net:type=Gossiper',
  { operation: 'reloadSeeds', parameters: [] },
  seedsSchema,
);

export const extraSeed = nodeCommand({
  description: 'Treats an address as a seed until the next restart. Without an address, restores the configured seeds.',
  parameters: z.strictObject({ address: z.ipv4().optional() }),
  resultSchema: z.object({ seeds: seedsSchema }),
  run: async (node, { address }) => {
    const folder = requireFolders(node).configuration;
    const settings = await readConfiguration(folder, SETTINGS_FILE);
    const write = (text: string) => writeConfiguration(folder, [{ name: SETTINGS_FILE, text }]);
    // Cassandra takes seeds only from this file.
    if (address !== undefined) await write(settings.replace('- seeds: "', `$&${address},`));
    const [seeds] = await node.management.request(reloadSeeds).finally(() => write(settings));
    return { seeds };
  },
});
