/** `picl-idp start`: the equivalent of `npm start`, usable from any folder. */

import { Command } from 'commander';
import { launchBox } from '../box/launch.ts';

/** In a source checkout, this module builds a release first. It reads `process.argv`. */
const CHECKOUT_PROGRAM = '../../cli/start.ts';

export function startCommand(): Command {
  return new Command('start')
    .helpOption(false)
    .allowUnknownOption()
    .allowExcessArguments()
    .action(async (_options: object, { args }: Command) => {
      process.env['BOX_STARTED_BY'] = 'picl-idp start';
      if (!import.meta.url.endsWith('.ts')) return launchBox(import.meta.dirname, args);
      process.argv.splice(2, process.argv.length, ...args);
      await import(new URL(CHECKOUT_PROGRAM, import.meta.url).href);
    });
}
