/** `picl-idp ring cql`: a CQL shell that reads statements from a terminal, a pipe or `--execute`. */

import { createInterface, type Interface } from 'node:readline';
import { connectAsOperator } from '../../../app/operator/cluster/ring-session.ts';
import { type Endpoint, EXIT_FAULT, EXIT_OK, type Output } from '../../../app/operator/options.ts';
import { openTarget } from '../../cluster/target.ts';
import { type CqlRunner, createRunner } from './run.ts';
import { cutStatements } from './statements.ts';

export interface CqlOptions {
  readonly json: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
  readonly execute?: string;
}

interface CqlParts {
  readonly input: NodeJS.ReadStream;
  readonly output: Output;
}

/** Bounds the memory used by input that has no semicolon. Far longer than any handwritten statement. */
const OPEN_CHARACTERS_MAX = 1_000_000;

/**
 * A failed statement aborts piped or `--execute` input. The interactive shell prints the error and continues.
 * @returns the exit code.
 * @throws connection errors.
 */
export async function runCql(
  environment: string | undefined,
  { json, ring, contact, execute }: CqlOptions,
  { input, output }: CqlParts,
): Promise<number> {
  const target = await openTarget({ environment, ring, contact });
  const { driver, client, close } = await connectAsOperator(target.contact, await target.login('operator'));
  const runner = createRunner({ driver, client, json, output });
  try {
    // The final semicolon is optional with `--execute`.
    if (execute !== undefined) return await runAll(cutStatements(`${execute}\n;`).statements, { runner, output });
    if (input.isTTY === true) return await talk({ runner, output, input, prompt: `operator@${target.plan.name}> ` });
    return await runPiped({ runner, output, input });
  } finally {
    await close();
  }
}

interface RunParts {
  readonly runner: CqlRunner;
  readonly output: Output;
}

/** Stops at the first statement that fails. */
async function runAll(statements: readonly string[], { runner, output }: RunParts): Promise<number> {
  for (const statement of statements) {
    try {
      await runner.run(statement);
    } catch (error) {
      output.error(faultText(error));
      return EXIT_FAULT;
    }
  }
  return EXIT_OK;
}

async function runPiped({ input, ...deps }: RunParts & Pick<CqlParts, 'input'>): Promise<number> {
  let open = '';
  for await (const line of createInterface({ input })) {
    const { statements, rest } = cutStatements(`${open}${line}\n`);
    const code = await runAll(statements, deps);
    if (code !== EXIT_OK) return code;
    open = rest;
    if (open.length > OPEN_CHARACTERS_MAX) break;
  }
  if (open.trim() === '') return EXIT_OK;
  deps.output.error('the last statement does not end with a semicolon, and was not run');
  return EXIT_FAULT;
}

/** Reads until Ctrl-D. Ctrl-C discards the current statement. History is kept in memory only. */
async function talk({ runner, output, input, prompt }: RunParts & { input: NodeJS.ReadStream; prompt: string }) {
  const terminal: Interface = createInterface({ input, output: process.stdout, prompt });
  let open = '';
  const ask = () => {
    terminal.setPrompt(open === '' ? prompt : `${'...> '.padStart(prompt.length)}`);
    terminal.prompt();
  };
  terminal.on('SIGINT', () => {
    open = '';
    process.stdout.write('\n');
    ask();
  });
  ask();
  for await (const line of terminal) {
    const { statements, rest } = cutStatements(`${open}${line}\n`);
    await runAll(statements, { runner, output });
    open = rest.trim() === '' ? '' : rest;
    ask();
  }
  return EXIT_OK;
}

/** Returns only the message, because the driver's error object includes the statement, which may contain a password. */
function faultText(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
