/** Defines `picl-idp region switchover` and `promote`, which move the MySQL writer to another region. */

import { Command } from 'commander';
import { jsonOption } from '../../../app/cli/options.ts';

export function writerCommands(): readonly Command[] {
  return [
    writerCommand('switchover', 'Moves the MySQL writer to a region without losing data. Both regions must be up.'),
    writerCommand(
      'promote',
      "Makes a region's MySQL replica the writer. Shows what may be lost, and asks first.",
    ).option('--yes', 'skip the confirmation prompt'),
  ];
}

function writerCommand(verb: 'switchover' | 'promote', description: string): Command {
  return new Command(verb)
    .description(description)
    .argument('<region>', 'the region that gets the writer, for example us-west-2')
    .requiredOption('--servers <file>', 'a file that describes the MySQL server of each region')
    .addOption(jsonOption())
    .action(async (region: string, { servers, json, yes }: { servers: string; json: boolean; yes?: boolean }) => {
      const [operations, { openSelfManaged }, { promptOnTerminal }] = await Promise.all([
        import('./move-writer.ts'),
        import('./self-managed.ts'),
        import('../../this-process.ts'),
      ]);
      const print = json ? console.error : console.log;
      const topology = await openSelfManaged(servers, print);
      const prompt = yes ? async () => region : promptOnTerminal;
      const result = await operations[verb](region, { topology, print, prompt, now: Date.now }).finally(topology.close);
      const summary = `${region} ${result.outcome === 'already' ? 'already' : 'now'} has the writer (epoch ${result.epoch}).`;
      console.log(json ? JSON.stringify(result) : summary);
    });
}
