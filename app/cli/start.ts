/** `picl-idp start`: the equivalent of `npm start`, usable from any folder. */

import { Command } from 'commander';

/**
 * The module to run. A source checkout uses `cli/start.ts`, which builds a release bundle first. A bundle runs its
 * server, `box.js`, directly. Both modules read `process.argv`.
 */
const PROGRAM = import.meta.url.endsWith('.ts') ? '../../cli/start.ts' : './box.js';

export function startCommand(): Command {
  return new Command('start')
    .description('Runs all services on this host, like npm start. See start --help for options.')
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments()
    .action(async (_options: object, { args }: Command) => {
      process.argv.splice(2, process.argv.length, ...args);
      process.env['BOX_STARTED_BY'] = 'picl-idp start';
      await import(new URL(PROGRAM, import.meta.url).href);
    });
}
