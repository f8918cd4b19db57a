/** An operator's shell in a rehearsal, with AWS's command line and the functions of the runbook. */

import { readFileSync } from 'node:fs';
import { expect } from '@jest/globals';
import { installAwsCommand } from '../../support/aws-shell.ts';
import type { WholeRehearsal } from './rehearsal.ts';

let installed: Promise<string> | undefined;

/** @returns what the commands print, which must end well. */
export async function inOperatorShell(rehearsal: WholeRehearsal, commands: string): Promise<string> {
  installed ??= installAwsCommand();
  const functions = shellAfter('### Shell functions').replace('E=prod', 'E=loadtest');
  const script = `aws() { ${await installed}/bin/python -m awscli "$@"; }\n${functions}\n${commands}`;
  const { code, stdout, stderr } = await rehearsal.exec('operator', 'bash', '--norc', '-ec', script);
  expect({ code, stderr, ...(code === 0 ? {} : { stdout }) }).toEqual({ code: 0, stderr: '' });
  return stdout.trim();
}

/** The first block of shell after some words of a page. */
export function shellAfter(words: string, page = 'docs/runbook.md'): string {
  const text = readFileSync(page, 'utf8');
  return /```sh\n(.*?)```/s.exec(text.slice(text.indexOf(words)))?.[1] ?? '';
}
