/** Prints errors without a stack trace. */

import { EnvironmentsWrong } from '../../regions/environments.ts';
import { SynthesisFailed } from './app.ts';

/** Runs `run`. On a configuration or synthesis error, prints the message to stderr and sets exit code 1. */
export async function reportConfigErrors(run: () => unknown): Promise<void> {
  try {
    await run();
  } catch (error) {
    const isExpected = [EnvironmentsWrong, SynthesisFailed].some((errorClass) => error instanceof errorClass);
    if (!(error instanceof Error && isExpected)) throw error;
    process.stderr.write(`${error.message}\n`);
    process.exitCode = 1;
  }
}
