/** Tests the child process that runs the long steps of a backup or restore. */

import { existsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { COPY_TASK } from '../../../../app/box/backup/contents/inspect-database.ts';
import { CHECK_TASK } from '../../../../app/box/backup/contents/records-check.ts';
import { killTasks, runTask, TaskEnded } from '../../../../app/box/backup/tasks/run-task.ts';
import { tempDir } from '../../../support/temp-dir.ts';

let large: string;
let lines: string[];
const options = () => ({
  phase: 'working',
  files: [large],
  progress: { print: (line: string) => void lines.push(line) },
});

beforeEach(() => {
  lines = [];
  large = join(tempDir(), 'large');
  writeFileSync(large, 'not a database'.repeat(1000));
  truncateSync(large, 2 ** 24 + 1);
});

test('a task on a large file runs in another process, and its phase is shown and cleared', async () => {
  const notInThisProcess = { ...CHECK_TASK, run: () => 'ran here' };
  expect(await runTask(notInThisProcess, large, options())).toBe('file is not a database');
  expect([lines[0], lines.at(-1)]).toEqual(['working', '']);
});

test("a task's error keeps its code", () =>
  expect(runTask(COPY_TASK, [large, join(large, 'copy')], options())).rejects.toMatchObject({ code: 'ENOTDIR' }));

test('a task on a small file runs in this process, but its result and error pass through JSON too', async () => {
  const run = (work: () => unknown) => runTask({ name: 'here', run: work }, null, { ...options(), files: [] });
  expect(await run(() => new Date(0))).toBe('1970-01-01T00:00:00.000Z');
  const error = await run(() => Promise.reject(new RangeError('too far'))).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ name: 'RangeError', message: 'too far' });
  expect(error).not.toBeInstanceOf(RangeError);
});

test('a killed task is not mistaken for a result', async () => {
  const running = runTask(COPY_TASK, [large, `${large}.copy`], options());
  killTasks();
  await expect(running).rejects.toThrow(TaskEnded);
  expect(existsSync(`${large}.copy`)).toBe(false);
});
