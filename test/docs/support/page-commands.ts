/** Extracts the AWS CLI commands from the documentation. */

import { globSync, readFileSync } from 'node:fs';

export interface PageCommand {
  readonly page: string;
  /** A shell command, prefixed with the variable and function definitions that it needs. */
  readonly line: string;
}

const FENCED = /```sh\n(.*?)```/gs;
const RUNBOOK = 'runbook.md';
const ASSIGNMENTS = /^([A-Z]+=("[^"]*"|\S+) ?)+$/;

/** Returns the runbook's block of shell variables and functions. */
export function shellFunctions(): string {
  const [, block = ''] = /^### Shell functions$.*?```sh\n(.*?)```/ms.exec(textOf(RUNBOOK)) ?? [];
  if (block === '') throw new RangeError('the runbook has no block of shell functions');
  return block;
}

/** Returns every distinct `aws` command and `for` loop in the docs, and the runbook's calls of its shell functions. */
export function pageCommands(): readonly PageCommand[] {
  const functions = [...shellFunctions().matchAll(/^(\w+)\(\)/gm)].map(([, name]) => name);
  const pages = globSync('**/*.md', { cwd: 'docs' }).sort();
  const commands = pages.flatMap((page) => {
    const text = textOf(page).replace(shellFunctions(), '');
    // Such a page's loops are about something else.
    if (!/\baws /.test(text)) return [];
    const blocks = [...text.matchAll(FENCED)].map(([, block = '']) => linesOf(block));
    const variables = blocks.flat().filter((line) => ASSIGNMENTS.test(line));
    const awsCommand = new RegExp(page === RUNBOOK ? `^(aws|${functions.join('|')}) ` : '^aws ');
    const spans = [...text.replaceAll(FENCED, '').matchAll(/`([^`]+)`/g)]
      .map(([, span = '']) => span.replaceAll(/\s+/g, ' '))
      .filter((span) => awsCommand.test(`${span} `));
    const lines = [...blocks.flatMap(commandsOf), ...spans.map((span) => [...variables, span].join('; '))];
    return lines.map((line) => ({ page, line }));
  });
  return [...new Map(commands.map((command) => [command.line, command])).values()];
}

/** Splits a code block into lines, joining continuations and loops, and removing comments. */
function linesOf(block: string): readonly string[] {
  return block
    .replaceAll(/ *\\\n\s*/g, ' ')
    .replaceAll(/^ *# .*\n/gm, '')
    .replaceAll(/^for .*; do\n(.*\n)*?done$/gm, (loop) => loop.replace('\n', ' ').replaceAll('\n', '; '))
    .split('\n')
    .map((line) => line.replace(/ +(& +)?# .*$/, '').replace(/ &$/, ''));
}

function commandsOf(lines: readonly string[]): readonly string[] {
  const before = lines.filter((line) => ASSIGNMENTS.test(line) || /^\w+\(\) \{/.test(line));
  return lines.filter((line) => /^(aws|for) /.test(line)).map((line) => [...before, line].join('; '));
}

function textOf(page: string): string {
  return readFileSync(`docs/${page}`, 'utf8');
}
