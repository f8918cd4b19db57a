/** Shows the progress of a backup or restore on a terminal. */

import { formatSize } from '../../../platform/text/format.ts';
import type { Progress } from '../tasks/run-task.ts';

/**
 * Returns a callback that accumulates progress and prints the percentage whenever it changes.
 * @param all the total, in the callback's unit. If it is undefined, the byte count is printed instead.
 */
export function createProgressReporter(
  line: Progress,
  { what, all }: { readonly what: string; readonly all: number | undefined },
): (increment: number) => void {
  let done = 0;
  let lastPrinted = '';
  return (increment) => {
    done += increment;
    const text = all === undefined ? formatSize(done) : `${Math.min(100, Math.floor((100 * done) / all))} %`;
    if (text !== lastPrinted) line.print(`${what} ${text}`);
    lastPrinted = text;
  };
}
