/** Entry point of `cassandra-node COMMAND`, the sidecar on each Cassandra instance. */

import { Command } from 'commander';
import { AttachError } from '../../host/boot/attach-error.ts';
import { createLogger } from '../../platform/log/log.ts';
import { EXIT_CONFIG } from '../../platform/process/lifecycle.ts';
import { ConfigError } from '../../platform/settings/config.ts';
import { SecretUnavailable } from '../../platform/settings/secrets.ts';
import { createNodeCommands } from './commands/command-line.ts';
import { ParametersRefused } from './commands/table.ts';
import { readCassandraNodeConfig } from './config.ts';
import { admitCommand } from './configuration/admit.ts';
import { configurationCommand } from './configuration/command.ts';
import { NodeSecretUnusable } from './configuration/node-secret.ts';
import { StartRefused } from './configuration/volume.ts';
import { healthCommand } from './health/command.ts';
import type { NetworkSetupDeps } from './identity/identity.ts';
import { keepRoutesCommand } from './identity/keep-routes.ts';
import { ManagementError } from './management/client.ts';

const log = createLogger({ service: 'cassandra-node' });
const deps = { environment: process.env, log, now: Date.now, print: (text: string) => console.log(text) };

const program = new Command('cassandra-node')
  .description('Configures, monitors and manages the Cassandra node on this host.')
  .showHelpAfterError('(cassandra-node --help lists the commands)')
  .addCommand(networkIdentityCommand(deps))
  .addCommand(keepRoutesCommand(deps))
  .addCommand(configurationCommand(deps))
  // `admit` allows Cassandra to start on an empty or restored volume.
  .addCommand(admitCommand(deps))
  .addCommand(healthCommand(deps));
for (const command of createNodeCommands(deps)) program.addCommand(command);
await program.parseAsync().catch(fail);

/**
 * The `identity` command sets up the node's network identity (its IP address). It runs at boot, after the volume is
 * mounted and before Cassandra starts.
 */
function networkIdentityCommand(deps: NetworkSetupDeps): Command {
  return new Command('identity')
    .description("Attaches the node's network interface and configures its address. Safe to run again.")
    .action(async () => {
      const config = readCassandraNodeConfig(deps.environment);
      // Import lazily, so that the long-running commands do not keep the EC2 client in memory.
      const { setUpNetworkInterface } = await import('./identity/identity.ts');
      await setUpNetworkInterface(config, deps);
    });
}

function fail(error: unknown): void {
  process.exitCode = 1;
  if (error instanceof ConfigError) {
    process.stderr.write(`cassandra-node: ${error.message}\n`);
    process.exitCode = EXIT_CONFIG;
  } else if (error instanceof StartRefused) {
    log.error({ code: error.code }, error.message);
    process.exitCode = EXIT_CONFIG;
  } else if (error instanceof ManagementError || error instanceof ParametersRefused)
    process.stderr.write(`cassandra-node: ${error.message}\n`);
  else if (error instanceof SecretUnavailable || error instanceof NodeSecretUnusable)
    log.error({ err: error.cause }, error.message);
  else if (error instanceof AttachError) log.error({ code: error.code }, error.message);
  else log.fatal({ err: error }, 'unhandled error');
}
