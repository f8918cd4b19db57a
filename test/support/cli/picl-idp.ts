/** Runs `picl-idp` commands in tests, either as a subprocess or in process. */

import { execFile } from 'node:child_process';
import { Command } from 'commander';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { explain } from '../../../app/platform/text/explain.ts';

const FIXTURE_REGIONS = '--import=./test/fixtures/preload-regions.ts';

interface CliResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs a command as a subprocess with the fixture environments. AWS variables come only from `environment`.
 * @param program the entry point. Defaults to the one in the source tree.
 */
export function piclIdp(
  parameters: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  program = 'cli/picl-idp.ts',
): Promise<CliResult> {
  const own = Object.entries(process.env).filter(([name]) => !name.startsWith('AWS_'));
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [FIXTURE_REGIONS, program, ...parameters],
      { env: { ...Object.fromEntries(own), ...environment } },
      (error, stdout, stderr) => resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
    );
  });
}

/** Like `piclIdp`, but in process, which saves half a second of startup per command. Calls must not overlap. */
export async function runInProcess(commands: readonly Command[], parameters: readonly string[]): Promise<CliResult> {
  const { console: terminal } = globalThis;
  const program = new Command('picl-idp');
  for (const command of commands) program.addCommand(command);
  try {
    return await captureCommand(async (output) => {
      globalThis.console = { ...terminal, ...output };
      await program.parseAsync(parameters, { from: 'user' }).catch((error: unknown) => {
        output.error(`picl-idp: ${explain(error)}`);
        process.exitCode = 1;
      });
      return Number(process.exitCode ?? 0);
    });
  } finally {
    globalThis.console = terminal;
    process.exitCode = undefined;
  }
}

/** Calls a command function and captures its exit code and output. */
export async function captureCommand(command: (output: Output) => number | Promise<number>): Promise<CliResult> {
  let stdout = '';
  let stderr = '';
  const output: Output = {
    log: (line: string) => {
      stdout += `${line}\n`;
    },
    error: (line: string) => {
      stderr += `${line}\n`;
    },
  };
  const code = await command(output);
  return { code, stdout, stderr };
}
