/**
 * Entry point of `npm run rehearse`, which boots a synthesized environment on this host against emulated AWS, and
 * controls it.
 */

import { Argument, Command, InvalidArgumentError } from 'commander';
import { jsonOption } from '../app/cli/options.ts';
import { EXIT_FAILURE } from '../app/platform/terminal/output.ts';
import { explain } from '../app/platform/text/explain.ts';
import { assemblyOption } from '../cli/project/options.ts';
import { sendConsoleRequest } from './rehearse/console/client.ts';
import { execInRehearsal, followLogs } from './rehearse/console/enter.ts';
import type { ConsoleRequest, Status } from './rehearse/console/protocol.ts';
import { renderStatus } from './rehearse/console/render-status.ts';
import { addSystemFolders } from './rehearse/host-requirements.ts';
import type { Credentials } from './rehearse/journey.ts';
import { type DeployOptions, redeploy } from './rehearse/redeploy.ts';
import { type StartOptions, start } from './rehearse/start.ts';

const INSTANCE_ARGUMENT = new Argument(
  '<machine>',
  'instance name as listed by status, for example webhead-1.us-east-1',
);

const program = new Command('npm run rehearse --')
  .description(
    'Boots an environment from its templates on this host, without AWS. Each instance is a container that runs its user data. ' +
      'Run the subcommands from another terminal while the rehearsal is running.',
  )
  .option('--environment <name>', 'environment to boot', 'loadtest')
  .option(
    '--only <region>',
    'run services only in this region, which must be the primary; other regions run only Cassandra nodes',
  )
  .option('--vm', 'boot the box or the first Cassandra instance in QEMU, with a kernel and cloud-init', false)
  .option('--keep', 'keep volumes and secrets to speed up the next start', false)
  .option('--checkout <folder>', 'run the first deploy with the command of this checkout, to rehearse an upgrade')
  .addOption(assemblyOption())
  .addOption(jsonOption())
  .enablePositionalOptions()
  .action((options: StartOptions) => reportErrors(start(options)));

program
  .command('status')
  .description('Shows the running instances and their health.')
  .action(() =>
    reportErrors(sendAndPrint({ command: 'status' }, (status) => renderStatus(status as Status).join('\n'))),
  );
program
  .command('exec')
  .description('Runs a command on an instance, or as an operator or client. Opens a shell by default.')
  .argument('<place>', 'an instance name, or `operator` or `client` (both are outside the regions)')
  .argument('[command...]')
  .passThroughOptions()
  .action((target: string, command: readonly string[]) => reportErrors(execInRehearsal(target, command)));
program
  .command('logs')
  .description('Follows the logs of an instance.')
  .addArgument(INSTANCE_ARGUMENT)
  .action((instance: string) => reportErrors(followLogs(instance)));
for (const [command, description] of [
  ['kill', 'Terminates an instance abruptly, like a hardware failure.'],
  ['stop', 'Shuts down an instance and leaves it stopped.'],
  ['start', 'Starts a stopped instance.'],
] as const) {
  program
    .command(command)
    .description(description)
    .addArgument(INSTANCE_ARGUMENT)
    .action((instance: string) => reportErrors(sendAndPrint({ command, machine: instance })));
}
program
  .command('cut')
  .description('Cuts the link between the regions.')
  .action(() => reportErrors(sendAndPrint({ command: 'cut' })));
program
  .command('heal')
  .description('Restores the link between the regions, and all disconnected regions and zones.')
  .action(() => reportErrors(sendAndPrint({ command: 'heal' })));
program
  .command('backup')
  .description('Takes snapshots of the Cassandra volumes, as AWS Backup does nightly in prod.')
  .action(() => reportErrors(sendAndPrint({ command: 'backup' })));
program
  .command('delay')
  .description('Sets the network latency between the regions.')
  .argument('<milliseconds>', 'one-way latency', parseMilliseconds)
  .action((milliseconds: number) => reportErrors(sendAndPrint({ command: 'delay', milliseconds })));
program
  .command('lose')
  .description('Disconnects a region or an Availability Zone from the network.')
  .argument('<place>', 'for example us-east-1, or us-east-1a')
  .action((regionOrZone: string) => reportErrors(sendAndPrint({ command: 'lose', place: regionOrZone })));
program
  .command('near')
  .description('Sets the region with the lowest latency for external clients.')
  .argument('<region>')
  .action((region: string) => reportErrors(sendAndPrint({ command: 'near', region })));
program
  .command('flows')
  .description('Tests connectivity between hosts and compares the result with the flows that the templates allow.')
  .action(() => reportErrors(sendAndPrint({ command: 'flows' }, (result) => JSON.stringify(result, null, 1))));
program
  .command('sign-up')
  .description('Signs up a user and syncs, as an external client closest to the given region.')
  .argument('<region>', 'for example us-west-2')
  .action((region: string) =>
    reportErrors(
      sendAndPrint({ command: 'sign-up', region }, (credentials) => {
        const { email, password } = credentials as Credentials;
        return `${email} with the password ${password} syncs`;
      }),
    ),
  );
program
  .command('deploy')
  .description('Builds the images of the working tree, and runs `picl-idp deploy --yes --defer-restarts`.')
  .option('--assembly <folder>', 'deploy this cloud assembly instead (the output of `npm run synth`)')
  .option('--cdk', 'run `cdk deploy` instead, without the guard, migrations or smoke tests')
  .option('--region <region>', 'like --cdk, for the stacks of this region')
  .option('--layer <layer>', 'like --cdk, for the stacks whose names end in this, for example secrets')
  .argument('[options...]', 'other options are passed to the command, for example --plan or --rollback')
  .allowUnknownOption()
  .action((passed: string[], options: DeployOptions) =>
    reportErrors(redeploy(options, passed, printProgress).then(printResult)),
  );

// `exec` and `logs` pass through the output of other programs, so they have no --json option.
for (const command of program.commands) if (!['exec', 'logs'].includes(command.name())) command.addOption(jsonOption());

addSystemFolders();
await program.parseAsync();

async function reportErrors(task: Promise<unknown>): Promise<void> {
  await task.catch((error: unknown) => {
    console.error(`rehearse: ${explain(error)}`);
    process.exitCode = EXIT_FAILURE;
  });
}

/** Returns whether --json was given, before or after the subcommand. */
function isJsonOutput(): boolean {
  return [program, ...program.commands].some((command) => command.opts()['json'] === true);
}

/** Prints progress. With --json it goes to stderr, so that stdout contains only the result. */
function printProgress(line: string): void {
  (isJsonOutput() ? console.error : console.log)(line);
}

/** Formats a result as text. Commands without a formatter print their result only with --json. */
type Formatter = (result: unknown) => string;

function printResult(result: unknown, format?: Formatter): void {
  if (isJsonOutput()) console.log(JSON.stringify(result ?? {}));
  else if (format !== undefined) console.log(format(result));
}

async function sendAndPrint(request: ConsoleRequest, format?: Formatter): Promise<void> {
  printResult(await sendConsoleRequest(request, printProgress), format);
}

function parseMilliseconds(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 10_000) return Number(text);
  throw new InvalidArgumentError('allowed: an integer from 0 to 10000.');
}
