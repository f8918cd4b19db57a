/** `picl-idp ring cql`: a CQL shell that reads statements from a terminal, a pipe or `--execute`. */

import { createInterface, type Interface } from 'node:readline';
import { connectAsOperator } from '../../../../app/cassandra/admin/cql-session.ts';
import type { Endpoint } from '../../../../app/cli/options.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../../../app/platform/terminal/output.ts';
import { openTarget } from '../../cluster/open-target.ts';
import { connectToAny } from '../session.ts';
import { type CqlRunner, createRunner } from './run.ts';
import { splitStatements } from './statements.ts';

export interface CqlOptions {
  readonly json: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
  readonly execute?: string;
}

interface CqlStreams {
  readonly input: NodeJS.ReadStream;
  readonly output: Output;
}

/** Bounds the memory used by input that has no semicolon. Far longer than any handwritten statement. */
const MAX_STATEMENT_LENGTH = 1_000_000;

/**
 * A failed statement aborts piped or `--execute` input. The interactive shell prints the error and continues.
 * @returns the exit code.
 * @throws connection errors.
 */
export async function runCql(
  environment: string | undefined,
  { json, ring, contact, execute }: CqlOptions,
  { input, output }: CqlStreams,
): Promise<number> {
  const target = await openTarget({ environment, ring, contact });
  const login = await target.login('operator');
  const { driver, client, close } = await connectToAny(target, (candidate) => connectAsOperator(candidate, login));
  const runner = createRunner({ driver, client, json, output });
  try {
    // The final semicolon is optional with `--execute`.
    if (execute !== undefined) return await runAll(splitStatements(`${execute}\n;`).statements, { runner, output });
    if (input.isTTY === true)
      return await runInteractive({ runner, output, input, prompt: `operator@${target.plan.name}> ` });
    return await runPiped({ runner, output, input });
  } finally {
    await close();
  }
}

interface RunDeps {
  readonly runner: CqlRunner;
  readonly output: Output;
}

/** Stops at the first statement that fails. */
async function runAll(statements: readonly string[], { runner, output }: RunDeps): Promise<number> {
  for (const statement of statements) {
    try {
      await runner.run(statement);
    } catch (error) {
      output.error(errorMessage(error));
      return EXIT_FAILURE;
    }
  }
  return EXIT_OK;
}

async function runPiped({ input, ...deps }: RunDeps & Pick<CqlStreams, 'input'>): Promise<number> {
  let pending = '';
  for await (const line of createInterface({ input })) {
    const { statements, rest } = splitStatements(`${pending}${line}\n`);
    const code = await runAll(statements, deps);
    if (code !== EXIT_OK) return code;
    pending = rest;
    if (pending.length > MAX_STATEMENT_LENGTH) break;
  }
  if (pending.trim() === '') return EXIT_OK;
  deps.output.error('the last statement does not end with a semicolon, and was not run');
  return EXIT_FAILURE;
}

/** Reads until Ctrl-D. Ctrl-C discards the current statement. History is kept in memory only. */
async function runInteractive({
  runner,
  output,
  input,
  prompt,
}: RunDeps & { input: NodeJS.ReadStream; prompt: string }) {
  const terminal: Interface = createInterface({ input, output: process.stdout, prompt });
  let pending = '';
  const showPrompt = () => {
    terminal.setPrompt(pending === '' ? prompt : `${'...> '.padStart(prompt.length)}`);
    terminal.prompt();
  };
  terminal.on('SIGINT', () => {
    pending = '';
    process.stdout.write('\n');
    showPrompt();
  });
  showPrompt();
  for await (const line of terminal) {
    const { statements, rest } = splitStatements(`${pending}${line}\n`);
    await runAll(statements, { runner, output });
    pending = rest.trim() === '' ? '' : rest;
    showPrompt();
  }
  return EXIT_OK;
}

/** Returns only the message, because the driver's error object includes the statement, which may contain a password. */
function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
