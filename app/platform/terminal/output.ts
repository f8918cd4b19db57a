/** What a command gives back to the terminal: its lines, its progress and its exit code. */

/** Creates a progress line on stderr. It prints nothing with `--json` or without a terminal. */
export function progressLine({ json }: { readonly json: boolean }): {
  readonly isVisible: boolean;
  print(text: string): void;
  end(): void;
} {
  const isVisible = process.stderr.isTTY === true && !json;
  return {
    isVisible,
    print: (text) => void (isVisible && process.stderr.write(`\r\u001b[K${text}`)),
    end: () => void (isVisible && process.stderr.write('\n')),
  };
}

/** The console to which a command prints. */
export type Output = Pick<Console, 'log' | 'error'>;

/** Exit code of a command that succeeded. */
export const EXIT_OK = 0;
/** Exit code of a command that failed or found a problem. */
export const EXIT_FAILURE = 1;
