/** Asks the operator a question on the terminal. Prompts go to stderr, to keep stdout machine-readable. */

import { createInterface } from 'node:readline/promises';

const YES = /^y(es)?$/i;
const NO = /^no?$/i;

/** Anything but yes means no. */
export async function askYesNo(question: string): Promise<boolean> {
  return YES.test((await readReply(`${question} [y/N] `)) ?? '');
}

/** For a choice in which both replies let the command continue. Ctrl-C, Ctrl-D and an unknown reply cancel it. */
export async function askWithDefaultYes(question: string): Promise<'yes' | 'no' | 'canceled'> {
  const reply = await readReply(`${question} [Y/n] `);
  if (reply === undefined) return 'canceled';
  if (reply === '' || YES.test(reply)) return 'yes';
  return NO.test(reply) ? 'no' : 'canceled';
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
