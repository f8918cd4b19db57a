/** Maps a startup error of the box (the single-host deployment) to a message and an exit code. */

import { describeFileError, isFileError, isTemporaryFileError } from '../platform/files/file-errors.ts';
import { EXIT_CONFIG } from '../platform/process/lifecycle.ts';
import { ConfigError } from '../platform/settings/config.ts';
import { SecretUnavailable } from '../platform/settings/secrets.ts';
import { SchemaRefused } from '../storage/cassandra/schema-version.ts';
import { DatabaseIncomplete } from '../storage/completeness.ts';
import { DatabaseUnwritable } from '../storage/sqlite/errors.ts';
import { DataFolderInvalid, DataFolderRefused } from './data-folder/data-folder.ts';
import { PortTaken } from './network/ports.ts';
import { EXIT_USAGE, OptionsRefused } from './options/options.ts';

/** `EX_TEMPFAIL`: a supervisor should restart the box, since the cause may go away. */
const EXIT_TEMPORARY = 75;

interface StartFailure {
  readonly message: string;
  readonly exitCode: number;
}

/** @returns undefined for an unexpected error, which needs its stack trace */
export function toStartFailure(error: unknown): StartFailure | undefined {
  if (isFileError(error)) {
    // Files are first written under a temporary name. Remove that suffix, so that the message shows the final path.
    const path = error.path.replace(/\.[0-9a-f]+\.new$/, '');
    const exitCode = isTemporaryFileError(error) ? EXIT_TEMPORARY : EXIT_CONFIG;
    return { message: `${path} cannot be used: ${describeFileError(error, path)}`, exitCode };
  }
  if (error instanceof ConfigError) return { message: `box: ${error.message}`, exitCode: EXIT_CONFIG };
  const exitCode = exitCodeOf(error);
  return exitCode === undefined ? undefined : { message: (error as Error).message, exitCode };
}

function exitCodeOf(error: unknown): number | undefined {
  if (error instanceof OptionsRefused) return EXIT_USAGE;
  if (error instanceof DatabaseIncomplete || error instanceof SchemaRefused) return EXIT_CONFIG;
  if (error instanceof SecretUnavailable || error instanceof DataFolderInvalid)
    return isTemporaryFileError(error.cause) ? EXIT_TEMPORARY : EXIT_CONFIG;
  // Only a permission error is permanent. A busy port may be released, and an IP address may be assigned later during
  // boot.
  if (error instanceof PortTaken)
    return (error.cause as NodeJS.ErrnoException).code === 'EACCES' ? EXIT_CONFIG : EXIT_TEMPORARY;
  return error instanceof DataFolderRefused || error instanceof DatabaseUnwritable ? EXIT_TEMPORARY : undefined;
}
