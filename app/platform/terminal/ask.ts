/** Asks the operator a question on the terminal. Prompts go to stderr, to keep stdout machine-readable. */

import { createInterface } from 'node:readline/promises';

const YES = /^y(es)?$/i;

/** Anything but yes means no. */
export async function askYesNo(question: string): Promise<boolean> {
  return YES.test((await readReply(`${question} [y/N] `)) ?? '');
}

/**
 * Asks before a destructive step. The caller skips this if it has got `--yes`.
 * @throws Error that starts with `refusal`, unless the operator agrees on a terminal
 */
export async function confirmOrRefuse(question: string, refusal: string): Promise<void> {
  if (!process.stdin.isTTY)
    throw new Error(`${refusal}, because there is no terminal to ask on: ${question} To confirm, pass --yes`);
  if (!(await askYesNo(question))) throw new Error(refusal);
}

/** @returns undefined after Ctrl-C or Ctrl-D */
async function readReply(prompt: string): Promise<string | undefined> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  // If stderr is redirected, Ctrl-D closes the interface without rejecting the question.
  const closed = new AbortController();
  terminal.once('close', () => closed.abort());
  const reply = await terminal.question(prompt, { signal: closed.signal }).catch(() => undefined);
  terminal.close();
  return reply?.trim();
}
