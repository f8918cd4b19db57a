#!/usr/bin/env node
/** Entry point of the operator CLI: `picl-idp COMMAND`. */

import { Command } from 'commander';
import { runCommandLine } from '../app/cli/command-line.ts';
import { serviceCommands } from '../app/cli/commands.ts';
import { operatorPolicyCommand } from './account-setup/command.ts';
import { backupsCommand } from './backups/command.ts';
import { ringCommand } from './cassandra/ring/command.ts';
import { clusterCommand } from './cluster/command.ts';
import { costCommand } from './cost/command.ts';
import { deployCommand } from './deploy/command.ts';
import { doctorCommand } from './doctor/command.ts';
import { escrowCommand } from './escrow/command.ts';
import { initCommand } from './init/command.ts';
import { environmentKeysCommand } from './keys/command.ts';
import { environmentLogsCommand } from './logs/command.ts';
import { syncCommand } from './mysql/sync/command.ts';
import { requireProjectRoot } from './project/root.ts';
import { regionCommand } from './region/command.ts';
import { withEnvironmentOption } from './remote/environment-option.ts';
import { smokeTestCommand } from './smoke-test/command.ts';
import { storeCommand } from './store/command.ts';

await runCommandLine('Runs a Firefox Sync server, with its own accounts, on this host or on AWS.', [
  ...serviceCommands().map(withEnvironmentOption),
  environmentKeysCommand(),
  clusterCommand(),
  ringCommand(),
  regionCommand(),
  storeCommand(),
  environmentLogsCommand(),
  initCommand(),
  syncCommand(),
  backupsCommand(),
  escrowCommand(),
  costCommand(),
  doctorCommand(),
  deployCommand(),
  smokeTestCommand(),
  operatorPolicyCommand(),
  projectCommand('synth', 'Synthesizes and validates the templates of all environments.', () => import('./synth.ts')),
  projectCommand('review', 'Describes what the changes since a commit do on AWS.', () => import('./review.ts')),
  projectCommand(
    'guard',
    'Fails if the changes since a commit would lose data, or AWS would reject them.',
    () => import('./guard.ts'),
  ),
  projectCommand(
    'snapshots',
    'Updates the snapshots that review and guard compare with.',
    () => import('./snapshots.ts'),
  ),
  projectCommand(
    'deploy-policy',
    'Writes or uploads the IAM policies that deploy would create.',
    () => import('./account-setup/deploy-policy-command.ts'),
  ),
  projectCommand('release', 'Shows the release, and bakes, records and prunes its AMIs.', () => import('./release.ts')),
  projectCommand('destroy', 'Deletes the stacks of an environment.', () => import('./destroy.ts')),
]);

/** Offers a program that works on a project's templates. It is loaded on use, to keep `--help` fast. */
function projectCommand(name: string, description: string, load: () => Promise<{ program: Command }>): Command {
  return new Command(name)
    .description(description)
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments()
    .action(async (_options: object, { args }: Command) => {
      requireProjectRoot(name);
      await (await load()).program.parseAsync(args, { from: 'user' });
    });
}
