/** The child process of `runTask`. Its argument names the task, and its standard input has the task's input. */

import { writeSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { runToJson, type Task } from '../tasks/run-task.ts';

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

// The task blocks the event loop. This write also ends the task if the parent was killed.
const onProgress = (progress: number) => writeSync(STANDARD_OUTPUT, `${JSON.stringify({ progress })}\n`);

const [, , name = ''] = process.argv;
const task = await TASKS[name]?.();
if (task === undefined) throw new RangeError(`there is no task ${name}`);
process.stdout.write(`${await runToJson(task, await text(process.stdin), onProgress)}\n`);
