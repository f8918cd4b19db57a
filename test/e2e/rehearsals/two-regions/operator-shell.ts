/** Runs shell commands as an operator in a rehearsal, with the AWS CLI and the runbook's shell functions. */

import { readFileSync } from 'node:fs';
import { expect } from '@jest/globals';
import { installAwsCli } from '../../../support/aws-shell.ts';
import type { TestRehearsal } from './rehearsal.ts';

let installed: Promise<string> | undefined;

/** Asserts that the commands succeed, and returns their output. */
export async function inOperatorShell(rehearsal: TestRehearsal, commands: string): Promise<string> {
  installed ??= installAwsCli();
  const functions = shellAfter('### Shell functions').replace('E=prod', 'E=loadtest');
  const script = `aws() { ${await installed}/bin/python -m awscli "$@"; }\n${functions}\n${commands}`;
  const { code, stdout, stderr } = await rehearsal.exec('operator', 'bash', '--norc', '-ec', script);
  expect({ code, stderr, ...(code === 0 ? {} : { stdout }) }).toEqual({ code: 0, stderr: '' });
  return stdout.trim();
}

/** Returns the first `sh` code block after the given text in a docs page. */
export function shellAfter(words: string, page = 'docs/runbook.md'): string {
  const text = readFileSync(page, 'utf8');
  const start = text.indexOf(words);
  const block = start === -1 ? undefined : /```sh\n(.*?)```/s.exec(text.slice(start))?.[1];
  if (block === undefined) throw new Error(`${page} has no shell block after "${words}"`);
  return block;
}
