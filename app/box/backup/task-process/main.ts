/** The child process of `runTask`. Its argument names the task, and its standard input has the task's input. */

import { writeSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import type { ErrorFields, Task, TaskMessage } from '../tasks/run-task.ts';

/** By name. Each task is loaded on demand, which saves memory on a small host. */
const TASKS: Readonly<Record<string, () => Promise<Task<never, unknown>>>> = {
  check: async () => (await import('../contents/records-check.ts')).CHECK_TASK,
  copy: async () => (await import('../contents/inspect-database.ts')).COPY_TASK,
  compact: async () => (await import('../create/compact-records.ts')).COMPACT_TASK,
  migrate: async () => (await import('../restore/present-records.ts')).MIGRATE_TASK,
  salvage: async () => (await import('../restore/present-records.ts')).SALVAGE_TASK,
  plan: async () => (await import('../restore/records.ts')).PLAN_TASK,
  apply: async () => (await import('../restore/records.ts')).APPLY_TASK,
  extract: async () => (await import('../restore-user/storages.ts')).EXTRACT_TASK,
  insert: async () => (await import('../restore-user/storages.ts')).INSERT_TASK,
};
const STANDARD_OUTPUT = 1;

/** Includes the error's other fields, such as `code`. */
function toFields(error: Error): ErrorFields {
  const { name, message, cause, ...others } = error;
  return { ...others, name, message, ...(cause instanceof Error && { cause: toFields(cause) }) };
}

const lineOf = (message: TaskMessage) => `${JSON.stringify(message)}\n`;
// The task blocks the event loop. This write also ends the task if the parent was killed.
const onProgress = (progress: number) => writeSync(STANDARD_OUTPUT, lineOf({ progress }));

async function run(name = ''): Promise<unknown> {
  const task = await TASKS[name]?.();
  if (task === undefined) throw new RangeError(`there is no task ${name}`);
  return task.run((await json(process.stdin)) as never, onProgress);
}

const outcome = await run(process.argv[2]).then(
  (value) => ({ result: { value } }),
  (error: Error) => ({ error: toFields(error) }),
);
process.stdout.write(lineOf(outcome));
