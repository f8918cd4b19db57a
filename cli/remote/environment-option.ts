/** Adds `--environment` to the commands that call a dbwriter: `accounts`, `nodes`, `users`, `secrets` and `purge`. */

import { type Command, Option } from 'commander';
import { importEnvironment } from '../project/options.ts';

const FLAG = '--environment';

export function withEnvironmentOption(command: Command): Command {
  for (const subcommand of command.commands) withEnvironmentOption(subcommand);
  if (!command.options.some(({ long }) => long === '--dbwriter')) return command;
  const option = new Option(`${FLAG} <name>`, 'an environment on AWS, for example prod');
  option.conflicts(['data', 'dbwriter', 'contact', 'operatorSecret', 'signingSecret']);
  return command.addOption(option).hook('preAction', targetEnvironment);
}

async function targetEnvironment(command: Command): Promise<void> {
  const name: string | undefined = command.getOptionValue('environment');
  if (name === undefined) return;
  const environment = await importEnvironment(name);
  if (environment.kind === 'box') {
    // A box keeps its secrets on its volume, so the action is replaced by the same command on the instance.
    command.action(async () => {
      const { runOnBox } = await import('./box.ts');
      const { status, stdout, stderr } = await runOnBox(environment, otherArguments(command));
      process.stderr.write(stderr);
      process.stdout.write(stdout);
      process.exitCode = status;
    });
    return;
  }
  const { target } = await (await import('./dbwriters.ts')).reachDbwriters(environment);
  for (const [key, value] of Object.entries(target)) command.setOptionValue(key, value);
  // Commands change the signing secret in the SDK's default region, and its replicas are read-only.
  process.env['AWS_REGION'] = environment.regions[0]?.name;
}

/** Returns the program's arguments without `--environment`. */
function otherArguments({ parent, args }: Command): readonly string[] {
  if (parent !== null) return otherArguments(parent);
  return args.filter((argument, index) => argument.split('=')[0] !== FLAG && args[index - 1] !== FLAG);
}
