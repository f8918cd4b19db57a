/** Runs a blocking step in a child process, because SQLite cannot be interrupted, and a signal must still end the command. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { progressLine } from '../../../platform/terminal/output.ts';
import { tryParseJson } from '../../../platform/text/json-depth.ts';

/** Any task on this much data ends within about a second, and so is not worth a process. */
const IN_PROCESS_BYTES_MAX = 16 * 2 ** 20;
const REDRAW_MS = 250;

export type Progress = Pick<ReturnType<typeof progressLine>, 'print'>;

interface TaskOptions {
  /** For example `checking records.sqlite`. */
  readonly phase: string;
  /** The paths or `file:` URIs of the databases that the task reads. */
  readonly files: readonly string[];
  readonly progress: Progress;
}

type OnProgress = (fraction: number) => void;

/**
 * A step that blocks for as long as the Sync database is large. Its input, result and error pass through JSON in either
 * process, so test an error's `name` or `code`, not its class.
 */
export interface Task<Input, Result> {
  /** Its key in task-process/main.ts. */
  readonly name: string;
  run(input: Input, onProgress: OnProgress): Result | Promise<Result>;
}

/** A line of a child's output. */
interface TaskMessage {
  readonly progress?: number;
  readonly result?: { readonly value?: unknown };
  readonly error?: ErrorFields;
}

interface ErrorFields {
  readonly name: string;
  readonly message: string;
  readonly cause?: ErrorFields;
}

const children = new Set<ChildProcess>();

/** Kills the running tasks. Call it before removing the folder in which they write. */
export function killTasks(): void {
  for (const child of children) child.kill('SIGKILL');
}

/** Shows the phase with its duration, and with a percentage if the task reports one. Clears that line at the end. */
export async function runTask<Input, Result>(
  task: Task<Input, Result>,
  input: Input,
  options: TaskOptions,
): Promise<Result> {
  const { phase, files, progress } = options;
  const startedAt = performance.now();
  let percent = '';
  const onProgress: OnProgress = (fraction) => {
    percent = ` ${Math.min(100, Math.floor(100 * fraction))} %`;
  };
  const redraw = () => progress.print(`${phase}${percent} (${Math.round((performance.now() - startedAt) / 1000)} s)`);
  const timer = setInterval(redraw, REDRAW_MS);
  progress.print(phase);
  try {
    const isSmall = files.reduce((sum, file) => sum + sizeOf(file), 0) <= IN_PROCESS_BYTES_MAX;
    const inputJson = JSON.stringify(input);
    const { result, error }: TaskMessage = isSmall
      ? JSON.parse(await runToJson(task, inputJson, onProgress))
      : await runInChild(task.name, inputJson, onProgress).catch((cause: unknown) => {
          throw new TaskEnded(`the process of the step "${task.name}" failed`, { cause });
        });
    if (error !== undefined) throw toError(error);
    return result?.value as Result;
  } finally {
    clearInterval(timer);
    progress.print('');
  }
}

function sizeOf(file: string): number {
  return statSync(file.startsWith('file:') ? new URL(file) : file, { throwIfNoEntry: false })?.size ?? 0;
}

/** Runs a task in this process. @returns its outcome, as the JSON of a `TaskMessage` */
export async function runToJson(
  task: Task<never, unknown>,
  inputJson: string,
  onProgress: OnProgress,
): Promise<string> {
  try {
    return JSON.stringify({ result: { value: await task.run(JSON.parse(inputJson) as never, onProgress) } });
  } catch (error) {
    return JSON.stringify({ error: toFields(error as Error) });
  }
}

/** @returns the child's last message. @throws Error if the child cannot start, or ends without an outcome */
async function runInChild(name: string, inputJson: string, onProgress: OnProgress): Promise<TaskMessage> {
  const path = import.meta.url.endsWith('.ts') ? '../task-process/main.ts' : './backup-task.js';
  const program = fileURLToPath(new URL(path, import.meta.url));
  const child = spawn(process.execPath, [...process.execArgv, '--max-semi-space-size=1', program, name]);
  children.add(child);
  await once(child, 'spawn');
  let last: TaskMessage = {};
  createInterface({ input: child.stdout }).on('line', (line) => {
    // A killed child may leave half a line.
    last = Object(tryParseJson(line));
    if (last.progress !== undefined) onProgress(last.progress);
  });
  // The exit of a child that has not read its input is reported below.
  child.stdin.on('error', () => undefined).end(inputJson);
  const [[code, signal], stderr] = await Promise.all([once(child, 'close'), text(child.stderr)]).finally(() =>
    children.delete(child),
  );
  if (last.result !== undefined || last.error !== undefined) return last;
  throw new Error(
    signal === null ? `it exited with ${code}: ${stderr.trim()}` : `it was ended by ${signal}; check the free memory`,
  );
}

/** Includes the error's other fields, such as `code`. */
function toFields(error: Error): ErrorFields {
  const { name, message, cause, ...others } = error;
  return { ...others, name, message, ...(cause instanceof Error && { cause: toFields(cause) }) };
}

function toError({ cause, ...fields }: ErrorFields): Error {
  return Object.assign(new Error(fields.message, cause && { cause: toError(cause) }), fields);
}

/** A task's process has ended without an outcome, which says nothing about the database. */
export class TaskEnded extends Error {
  override readonly name = 'TaskEnded';
}
