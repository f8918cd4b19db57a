/** Defines `picl-idp region switchover` and `promote`, which move the MySQL writer to another region. */

import { Command, Option } from 'commander';
import { jsonOption } from '../../../app/cli/options.ts';
import type { Topology } from './move-writer.ts';

type Verb = 'switchover' | 'promote';

interface WriterOptions {
  readonly environment?: string;
  readonly servers?: string;
  readonly json: boolean;
  readonly yes?: boolean;
  readonly detach?: boolean;
}

export function writerCommands(): readonly Command[] {
  return [
    writerCommand('switchover', 'Moves the MySQL writer to a region without losing data. Both regions must be up.'),
    writerCommand('promote', "Makes a region's MySQL replica the writer. Shows what may be lost, and asks first.")
      .option('--yes', 'skip the confirmation prompt')
      .addOption(
        new Option(
          '--detach',
          'if RDS refuses the failover: remove the replica from the Aurora global database',
        ).conflicts('servers'),
      ),
  ];
}

function writerCommand(verb: Verb, description: string): Command {
  return new Command(verb)
    .description(description)
    .argument('<region>', 'the region that gets the writer, for example us-west-2')
    .option('--environment <name>', 'an environment on Aurora, for example mysqltest')
    .option('--servers <file>', 'a file that describes the self-managed MySQL server of each region')
    .addOption(jsonOption())
    .action(async (region: string, options: WriterOptions) => {
      const { json, yes } = options;
      const [operations, { promptOnTerminal }] = await Promise.all([
        import('./move-writer.ts'),
        import('../../project/this-process.ts'),
      ]);
      const print = json ? console.error : console.log;
      const topology = await openTopology(region, { ...options, verb }, print);
      const prompt = yes ? async () => region : promptOnTerminal;
      const result = await operations[verb](region, { topology, print, prompt, now: Date.now }).finally(topology.close);
      const summary = `${region} ${result.outcome === 'already' ? 'already' : 'now'} has the writer (epoch ${result.epoch}).`;
      console.log(json ? JSON.stringify(result) : summary);
    });
}

async function openTopology(
  region: string,
  { environment, servers, verb, detach = false }: WriterOptions & { readonly verb: Verb },
  print: (line: string) => void,
): Promise<Topology> {
  if (servers !== undefined && environment === undefined)
    return (await import('./self-managed.ts')).openSelfManaged(servers, print);
  if (servers !== undefined || environment === undefined)
    throw new Error('specify either --environment ENV or --servers FILE, but not both');
  const { loadEnvironment } = await import('../../project/environments.ts');
  return (await import('./aurora.ts')).openAuroraTopology(loadEnvironment(environment), region, {
    verb,
    detach,
    print,
  });
}
