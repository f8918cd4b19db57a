/** The identity and terminal of the current process. */

import { hostname } from 'node:os';
import { createInterface } from 'node:readline/promises';

/**
 * Returns a label for this process, which is shown to other operators whose commands wait for this process to finish.
 */
export function processLabel(): string {
  return `process ${process.pid} on ${hostname()}`;
}

/** Asks the operator. Resolves to undefined if there is no terminal. */
export type Prompt = (question: string) => Promise<string | undefined>;

/** Prompts on the terminal. @returns the reply, or undefined if stdin is not a TTY. */
export async function promptOnTerminal(question: string): Promise<string | undefined> {
  if (process.stdin.isTTY !== true) return undefined;
  // Prompt on stderr, to keep stdout machine-readable.
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return (await terminal.question(question)).trim();
  } finally {
    terminal.close();
  }
}

/** @throws Error unless the operator types the name of what is about to change. */
export async function confirmByName(prompt: Prompt, verb: string, name: string): Promise<void> {
  const reply = await prompt(`Type ${name} to ${verb} it: `);
  if (reply === name) return;
  const reason = reply === undefined ? 'there is no terminal to confirm on; pass --yes' : `got "${reply}"`;
  throw new Error(`${name} was not changed: ${reason}`);
}
