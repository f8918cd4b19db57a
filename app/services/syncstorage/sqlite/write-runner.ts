/** Lets the SQLite store's writes wait for another program's lock, and makes their errors name the file and the fix. */

import { explainWriteError, findSqliteError, isBusyError } from '../../../storage/sqlite/errors.ts';
import type { OpenFiles } from '../../../storage/sqlite/open-files.ts';
import type { WriteLock } from '../../../storage/sqlite/write-lock.ts';
import type { PasswordHistoryOperations, Task, UserOperations } from '../ports.ts';

interface Dependencies {
  readonly file: string;
  readonly openFiles: OpenFiles;
  readonly writeLock: WriteLock;
}

export interface WriteRunner {
  /** Runs a write that is safe to repeat. */
  run<Value>(write: () => Value | Promise<Value>): Promise<Value>;
  wrap(users: UserOperations): UserOperations;
  wrapHistory(history: PasswordHistoryOperations): PasswordHistoryOperations;
}

interface StartedTask<Result> {
  readonly task: Task<Result>;
  readonly step: ReturnType<Task<Result>['next']>;
}

export function createWriteRunner({ file, openFiles, writeLock }: Dependencies): WriteRunner {
  const explain = (error: unknown) =>
    findSqliteError(error) === undefined ? error : (openFiles.problem() ?? explainWriteError(error, file));

  /** Restarts a task only if its first step meets the lock. After that step, its change may already be committed. */
  function* runFirstStep<Result>(start: () => Task<Result>): Task<StartedTask<Result>> {
    const waitAfter = writeLock.createWaiter();
    for (;;) {
      const task = start();
      try {
        return { task, step: task.next() };
      } catch (error) {
        if (!isBusyError(error)) throw error;
        yield waitAfter(error);
      }
    }
  }

  function* runTask<Result>(start: () => Task<Result>): Task<Result> {
    try {
      let { task, step } = yield* runFirstStep(start);
      // This is `yield*` for a task that has already begun.
      while (step.done !== true) {
        try {
          yield step.value;
        } catch (error) {
          step = task.throw(error);
          continue;
        }
        step = task.next();
      }
      return step.value;
    } catch (error) {
      throw explain(error);
    }
  }

  return {
    run: (write) => writeLock.run(write).catch((error: unknown) => Promise.reject(explain(error))),
    wrap: (users) => ({
      ...users,
      upload: (target, upload) => runTask(() => users.upload(target, upload)),
      delete: (target, deletion) => runTask(() => users.delete(target, deletion)),
      deleteAll: (caller, check) => runTask(() => users.deleteAll(caller, check)),
      updateLease: (caller) => runTask(() => users.updateLease(caller)),
    }),
    wrapHistory: (history) => ({
      page: (caller, after) => runTask(() => history.page(caller, after)),
      erase: (caller) => runTask(() => history.erase(caller)),
      setEnabled: (caller, isEnabled) => runTask(() => history.setEnabled(caller, isEnabled)),
    }),
  };
}
