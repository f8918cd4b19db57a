/** Formats the `picl-idp` commands that a box suggests to its operator. */

import { quoteForShell } from '../../platform/text/format.ts';

interface CommandContext {
  /** Undefined to leave out `--data`. */
  readonly dataFolder: string | undefined;
  /** The command that started the box, such as `npm start --`. */
  readonly startedBy: string;
}

/** The result can be pasted into a shell. */
export function operatorCommand({ dataFolder, startedBy }: CommandContext, parameters: readonly string[]): string {
  const program = startedBy.startsWith('npm ') || process.env['npm_command'] ? 'npx picl-idp' : 'picl-idp';
  const dataOption = dataFolder === undefined ? [] : ['--data', dataFolder];
  return `${program} ${[...parameters, ...dataOption].map(quoteForShell).join(' ')}`;
}
