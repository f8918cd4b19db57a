/**
 * Parses the command line of the box (the single-host deployment). Each option maps to a setting and is validated by
 * that setting's schema.
 */

import { Command, Option } from 'commander';
import { ConfigError, type Environment } from '../platform/config.ts';
import { BOX_OPTIONS, type BoxConfig, type BoxOption, readBoxConfig } from './config.ts';

const OPTIONS = Object.entries<BoxOption>(BOX_OPTIONS).map(
  ([setting, { flags, help, defaultValue, parse = String, isRepeatable }]) => ({
    setting,
    parse,
    option: isRepeatable
      ? new Option(flags, help).argParser(appendToList)
      : new Option(flags, help).default(defaultValue),
  }),
);

function appendToList(argument: string, list = ''): string {
  // An empty argument must fail validation. As an empty string, it would count as an option that was not given.
  return list === '' ? argument || ' ' : `${list},${argument}`;
}

/** `EX_USAGE`: the command line is wrong. */
export const EXIT_USAGE = 64;

/** The options are invalid. The message has one line per error. */
export class OptionsRefused extends Error {
  override readonly name = 'OptionsRefused';
}

/** The command-line arguments and environment with which the box was started. */
export interface StartRequest {
  readonly parameters: readonly string[];
  readonly environment: Environment;
}

/**
 * Reads the configuration from the command line, or from BOX_* variables if some are set and there are no arguments.
 * Prints a message and exits on `--help` or an unknown option.
 * @param command the command name to show in `--help`.
 * @throws OptionsRefused (options) or ConfigError (variables), which lists every error
 */
export function loadBoxConfig({ parameters, environment }: StartRequest, command = 'npm start --'): BoxConfig {
  if (usesEnvironmentVariables({ parameters, environment })) return readBoxConfig(environment);
  try {
    return readBoxConfig(readOptions(parameters, command));
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new OptionsRefused(error.faults.map(withOptionNames).join('\n'), { cause: error });
  }
}

/**
 * Whether the configuration comes from environment variables. The variables are ignored if any command-line option is
 * given.
 */
export function usesEnvironmentVariables({ parameters, environment }: StartRequest): boolean {
  return parameters.length === 0 && Object.keys(environment).some((name) => name.startsWith('BOX_'));
}

/** Replaces each BOX_* variable name in a message with the corresponding option. */
export function withOptionNames(message: string): string {
  return message.replace(
    /\bBOX_[A-Z_]+/g,
    (name) => OPTIONS.find(({ setting }) => setting === name)?.option.long ?? name,
  );
}

/** Converts command-line options to the equivalent environment variables. */
function readOptions(parameters: readonly string[], name: string): Environment {
  const command = new Command(name).description(
    'Runs all services on this host: accounts, tokens and storage for Firefox Sync, and a test inbox for email.',
  );
  for (const { option } of OPTIONS) command.addOption(option);
  const parsedOptions = command
    .addHelpText('after', '\nWithout options, the same settings are read from BOX_* environment variables.')
    .showHelpAfterError()
    // Commander's default exit code is 1, which would make a supervisor restart the box forever.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_USAGE))
    .parse(parameters, { from: 'user' })
    .opts<Readonly<Record<string, string | boolean>>>();
  const variables = OPTIONS.flatMap(({ setting, parse, option }) => {
    const value = parsedOptions[option.attributeName()];
    // A flag that was not given is false, or true if its name starts with `--no-`.
    return value === undefined || value === option.negate ? [] : [[setting, parse(String(value))]];
  });
  return { BOX_PRODUCTION: 'false', ...Object.fromEntries(variables) };
}
