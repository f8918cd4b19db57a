/** Exposes each node command as `cassandra-node NAME`, which prints its result as JSON. */

import { Command, InvalidArgumentError } from 'commander';
import type { Environment } from '../../../platform/settings/config.ts';
import { readCassandraNodeConfig } from '../config.ts';
import { managementUrl } from '../management/client.ts';
import { NODE_COMMANDS, type NodeCommandName, runNodeCommand } from './table.ts';

interface CommandDeps {
  readonly environment: Environment;
  readonly print: (text: string) => void;
}

export function createNodeCommands({ environment, print }: CommandDeps): readonly Command[] {
  return (Object.keys(NODE_COMMANDS) as NodeCommandName[]).map((name) =>
    new Command(name)
      .description(NODE_COMMANDS[name].description)
      .argument('[parameters]', 'a JSON object', readJson, {})
      .action(async (parameters: unknown) => {
        const config = readCassandraNodeConfig(environment);
        const node = {
          name: config.RING_NODE_NAME,
          url: managementUrl(config.RING_NODE_MANAGEMENT_PORT),
          folders: { data: config.RING_NODE_DATA_FOLDER, configuration: config.RING_NODE_CONFIGURATION_FOLDER },
          config,
        };
        print(JSON.stringify(await runNodeCommand(name, parameters, node)));
      }),
  );
}

function readJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new InvalidArgumentError('allowed: a JSON object.');
  }
}
