/** `npm run rehearse`: boots a synthesized environment on this machine, and asks one that runs. */

import { Argument, Command, InvalidArgumentError } from 'commander';
import { explain } from '../app/operator/explain.ts';
import { EXIT_FAULT, jsonOption } from '../app/operator/options.ts';
import { assemblyOption } from '../operator/options.ts';
import { ask } from './rehearse/console/client.ts';
import { enter, logsOf } from './rehearse/console/enter.ts';
import { pictureOf } from './rehearse/console/picture.ts';
import type { ConsoleRequest, Status } from './rehearse/console/protocol.ts';
import { type DeployOptions, deployOver } from './rehearse/deploy-over.ts';
import { addSystemFolders } from './rehearse/host-needs.ts';
import type { Credentials } from './rehearse/journey.ts';
import { type StartOptions, start } from './rehearse/start.ts';

const MACHINE = new Argument('<machine>', 'for example webhead-1.us-east-1, as status lists them');

const program = new Command('npm run rehearse --')
  .description(
    'Boots an environment from its templates on this machine, without AWS: each machine a container, started by its own user data. ' +
      'The other commands are for another terminal, while it runs.',
  )
  .option('--environment <name>', 'which one', 'loadtest')
  .option('--only <region>', 'the primary one: of the other region its ring nodes alone')
  .option('--keep', 'keep volumes and secrets for the next start, which is quicker', false)
  .addOption(assemblyOption())
  .addOption(jsonOption())
  .enablePositionalOptions()
  .action((options: StartOptions) => finish(start(options)));

program
  .command('status')
  .description('Shows what runs, and what is not well.')
  .action(() => finish(tell({ command: 'status' }, (status) => pictureOf(status as Status).join('\n'))));
program
  .command('exec')
  .description('Runs a command in a machine, or where operators and clients are; a shell without one.')
  .argument('<place>', 'a machine, `operator`, or `client`: outside of both regions')
  .argument('[command...]')
  .passThroughOptions()
  .action((place: string, command: readonly string[]) => finish(enter(place, command)));
program
  .command('logs')
  .description('Follows the log lines of a machine.')
  .addArgument(MACHINE)
  .action((machine: string) => finish(logsOf(machine)));
for (const [command, description] of [
  ['kill', 'Ends a machine as a failure of its hardware would.'],
  ['stop', 'Shuts a machine down, and leaves it so.'],
  ['start', 'Starts a stopped machine again.'],
] as const) {
  program
    .command(command)
    .description(description)
    .addArgument(MACHINE)
    .action((machine: string) => finish(tell({ command, machine })));
}
program
  .command('cut')
  .description('Cuts the link between the regions.')
  .action(() => finish(tell({ command: 'cut' })));
program
  .command('heal')
  .description('Brings back the link, and every place that was lost.')
  .action(() => finish(tell({ command: 'heal' })));
program
  .command('backup')
  .description('Takes snapshots of the ring volumes, as AWS Backup does each night in prod.')
  .action(() => finish(tell({ command: 'backup' })));
program
  .command('delay')
  .description('Says how long packets take from one region to the other.')
  .argument('<milliseconds>', 'one way', wholeMilliseconds)
  .action((milliseconds: number) => finish(tell({ command: 'delay', milliseconds })));
program
  .command('lose')
  .description('Takes a region or a zone off the network.')
  .argument('<place>', 'for example us-east-1, or us-east-1a')
  .action((place: string) => finish(tell({ command: 'lose', place })));
program
  .command('near')
  .description('Says which region is the nearest for clients outside.')
  .argument('<region>')
  .action((region: string) => finish(tell({ command: 'near', region })));
program
  .command('flows')
  .description('Tries who can connect to whom, and compares it with docs/flow-matrix.md.')
  .action(() => finish(tell({ command: 'flows' }, (found) => JSON.stringify(found, null, 1))));
program
  .command('sign-up')
  .description('Has somebody sign up and sync, as a client outside that is nearest to a region.')
  .argument('<region>', 'for example us-west-2')
  .action((region: string) =>
    finish(
      tell({ command: 'sign-up', region }, (made) => {
        const { email, password } = made as Credentials;
        return `${email} with the password ${password} syncs`;
      }),
    ),
  );
program
  .command('deploy')
  .description('Deploys the templates of the working tree over those that run: machines that changed roll.')
  .option('--assembly <folder>', 'these templates in their place, as `npm run synth` wrote them')
  .option('--region <region>', 'the stacks of this one alone')
  .action((options: DeployOptions) => finish(deployOver(options, say).then(print)));

// What `exec` and `logs` print is not ours to shape.
for (const command of program.commands) if (!['exec', 'logs'].includes(command.name())) command.addOption(jsonOption());

addSystemFolders();
await program.parseAsync();

async function finish(done: Promise<unknown>): Promise<void> {
  await done.catch((error: unknown) => {
    console.error(`rehearse: ${explain(error)}`);
    process.exitCode = EXIT_FAULT;
  });
}

/** Before the command or after it. */
function isForPrograms(): boolean {
  return [program, ...program.commands].some((command) => command.opts()['json'] === true);
}

/** Programs get the answer alone on standard output. */
function say(line: string): void {
  (isForPrograms() ? console.error : console.log)(line);
}

/** An answer as text. Without it people are told nothing more. */
type ForPeople = (answer: unknown) => string;

function print(answer: unknown, forPeople?: ForPeople): void {
  if (isForPrograms()) console.log(JSON.stringify(answer ?? {}));
  else if (forPeople !== undefined) console.log(forPeople(answer));
}

async function tell(request: ConsoleRequest, forPeople?: ForPeople): Promise<void> {
  print(await ask(request, say), forPeople);
}

function wholeMilliseconds(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 10_000) return Number(text);
  throw new InvalidArgumentError('allowed: a whole number from 0 to 10000.');
}
