/** Runs the `picl-idp` CLI with a given set of commands. */

import { Command } from 'commander';
import { explain } from './explain.ts';

/** Runs the command in `process.argv`. On an error, prints one line and sets exit code 1. */
export async function runCommandLine(description: string, commands: readonly Command[]): Promise<void> {
  const program = new Command('picl-idp')
    .description(description)
    .showHelpAfterError('(picl-idp --help lists the commands)');
  for (const command of commands) program.addCommand(command);
  await program.parseAsync().catch((error: unknown) => {
    console.error(`picl-idp: ${explain(error)}`);
    process.exitCode = 1;
  });
}
